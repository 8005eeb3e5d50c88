# The container image. scripts/release builds it: the context is this folder plus app/, the folder with the single file.
ARG BASE=mcr.microsoft.com/dotnet/runtime-deps:11.0-resolute

# Commands run only in this stage, on the processor of the building machine. So an image for Arm needs no emulator.
FROM --platform=$BUILDPLATFORM $BASE AS files
COPY docker-entrypoint.sh rabbitmq-server rabbitmqctl /files/usr/local/bin/
# The program alone keeps the guest and the HTTP ports local. These two files open them, and a user can replace both.
COPY --chown=999:999 enabled_plugins /files/etc/rabbitmq/
COPY --chown=999:999 conf.d /files/etc/rabbitmq/conf.d/
# The user, its id and the folders are those of RabbitMQ's image. The modes allow `user:` with any other id.
RUN groupadd --system --gid 999 rabbitmq \
 && useradd --system --uid 999 --gid 999 --home-dir /var/lib/rabbitmq rabbitmq \
 && cd /files \
 && install -d -o 999 -g 999 -m 1777 etc/rabbitmq etc/rabbitmq/conf.d var/lib/rabbitmq var/log/rabbitmq \
 && chmod 644 etc/rabbitmq/conf.d/* \
 && chmod 666 etc/rabbitmq/enabled_plugins \
 && cp /etc/passwd /etc/group etc \
 && cd usr/local/bin \
 && chmod 755 ./* \
 && ln -s /app/raftmq raftmq \
 && for name in rabbitmq-diagnostics rabbitmq-plugins rabbitmq-queues rabbitmq-upgrade rabbitmqadmin; do \
        ln -s rabbitmqctl $name; \
    done

FROM $BASE
COPY --from=files /files /
COPY app /app
# /dev/shm is writable for every user, also if the root file system is read-only.
ENV RAFTMQ_CONTAINER=true RAFTMQ_STATUS_SOCKET=/dev/shm/raftmq.sock HOME=/var/lib/rabbitmq
VOLUME /var/lib/rabbitmq
EXPOSE 1883 5672 8080 15672 15675 15692
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["rabbitmq-server"]
