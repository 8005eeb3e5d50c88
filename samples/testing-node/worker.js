// A worker that ships orders. It tries a failed order again after ten minutes, and connects again after a fail-over.
import { EventEmitter } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import amqp from 'amqplib';

const retryDelayMs = 600_000;
const reconnectPauseMs = 100;

const deadLettersTo = queue => ({ deadLetterExchange: '', deadLetterRoutingKey: queue });

/** Emits "consuming" each time that it has connected, and "warning" with each error. */
export class Worker extends EventEmitter {
    #ship;
    #isStopping = false;
    #interrupt;
    #running;

    constructor(amqpUrl, ship) {
        super();
        this.#ship = ship;
        this.#running = this.#run(amqpUrl);
    }

    async stop() {
        this.#isStopping = true;
        this.#interrupt?.();
        await this.#running;
    }

    #warn = error => this.emit('warning', error);

    async #run(amqpUrl) {
        while (!this.#isStopping) {
            await this.#connect(amqpUrl).catch(this.#warn);
            await setTimeout(reconnectPauseMs);
        }
    }

    /** Consumes until the channel closes, or the worker is stopped. */
    async #connect(amqpUrl) {
        const interrupted = new Promise(resolve => {
            this.#interrupt = resolve;
        });
        const connection = await amqp.connect(amqpUrl);
        connection.on('error', this.#warn);
        try {
            const channel = await connection.createChannel();
            channel.on('error', this.#warn).on('close', this.#interrupt);
            // A rejected order waits in orders.retry until its time to live ends. Then it returns to orders.
            await channel.assertQueue('orders', deadLettersTo('orders.retry'));
            await channel.assertQueue('orders.retry', { ...deadLettersTo('orders'), messageTtl: retryDelayMs });
            await channel.consume('orders', message => this.#handle(channel, message).catch(this.#warn));
            this.emit('consuming');
            await interrupted;
            await channel.close();
        } finally {
            await connection.close();
        }
    }

    async #handle(channel, message) {
        try {
            await this.#ship(message.content.toString());
        } catch (error) {
            this.#warn(error);
            channel.reject(message, false);
            return;
        }
        channel.ack(message);
    }
}
