<?php
// Symfony Messenger sends jobs while the leader is killed: with delays, retries and a failure transport.
// The transport takes one address. It gets the leader's, and waits for the restart of that node.
require 'Symfony/Component/DependencyInjection/autoload.php';
require 'Symfony/Component/EventDispatcher/autoload.php';
require 'Symfony/Component/Messenger/autoload.php';
require 'Symfony/Component/Messenger/Bridge/Amqp/autoload.php';

use Symfony\Component\DependencyInjection\ServiceLocator;
use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\{AmqpTransport, Connection};
use Symfony\Component\Messenger\{Envelope, EventListener, MessageBus, Worker};
use Symfony\Component\Messenger\Exception\TransportException;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Retry\MultiplierRetryStrategy;
use Symfony\Component\Messenger\Stamp\DelayStamp;

const JOBS = 1000;

final class Job
{
    public function __construct(public int $number, public float $due) {}
}

function transport(string $name): AmqpTransport
{
    $port = strtok(getenv('TEST_AMQP_PORTS'), ' ');
    return new AmqpTransport(Connection::fromDsn("amqp://guest:guest@127.0.0.1:$port/%2f/symfony-$name?confirm_timeout=10"));
}

// A worker ends when its connection breaks. In production, a supervisor starts it again.
function repeat(callable $action): void
{
    while (true) {
        try {
            $action();
            return;
        } catch (TransportException | AMQPException) {
            usleep(100_000);
        }
    }
}

function work(string $name, callable $handler): void
{
    $transport = transport($name);
    $locate = fn (object $service) => new ServiceLocator(['jobs' => fn () => $service]);
    $events = new EventDispatcher();
    $retries = new MultiplierRetryStrategy(2, 300, 2);
    $events->addSubscriber(new EventListener\SendFailedMessageForRetryListener($locate($transport), $locate($retries)));
    $events->addSubscriber(new EventListener\SendFailedMessageToFailureTransportListener($locate(transport('failed'))));
    $bus = new MessageBus([new HandleMessageMiddleware(new HandlersLocator([Job::class => [$handler]]))]);
    (new Worker([$name => $transport], $bus, $events))->run(['sleep' => 50_000]);
}

function start_worker(string $name, callable $handler): int
{
    return pcntl_fork() ?: repeat(fn () => work($name, $handler));
}

$marks = $argv[1];
mkdir($marks);
$workers = [
    // Of ten jobs, one always fails, and one fails once.
    start_worker('jobs', function (Job $job) use ($marks) {
        static $tried = [];
        if ($job->number % 10 == 0 || $job->number % 10 == 1 && !isset($tried[$job->number])) {
            $tried[$job->number] = true;
            throw new RuntimeException('as planned');
        }
        touch("$marks/$job->number-" . (microtime(true) < $job->due ? 'early' : 'done'));
    }),
    start_worker('failed', fn (Job $job) => touch("$marks/$job->number-failed")),
];
register_shutdown_function(fn () => array_map(fn ($worker) => posix_kill($worker, SIGKILL), $workers));

$expected = [];
for ($number = 0; $number < JOBS; $number++) {
    if ($number == JOBS / 2 && (system(__DIR__ . '/kill-leader', $status) === false || $status != 0)) {
        exit(1);
    }
    $expected[] = "$number-" . ($number % 10 ? 'done' : 'failed');
    $envelope = $number % 10 == 2
        ? new Envelope(new Job($number, microtime(true) + 1.9), [new DelayStamp(2000)])
        : new Envelope(new Job($number, 0));
    repeat(function () use (&$sender, $envelope) {
        [$used, $sender] = [$sender ?? transport('jobs'), null];
        $used->send($envelope);
        $sender = $used;
    });
}

for ($end = time() + 60; $missing = array_diff($expected, scandir($marks)); usleep(100_000)) {
    if (time() > $end) {
        fwrite(STDERR, 'symfony: missing: ' . implode(' ', $missing) . "\n");
        exit(1);
    }
}
echo 'symfony: all ' . JOBS . " jobs ran or reached the failure transport\n";
