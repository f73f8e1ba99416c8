# Images in the shape of the published ones, on the root file system of .ci/fetch-applications.
FROM faultline-applications/root AS postgres
ENV PATH=/usr/lib/postgresql/15/bin:$PATH PGDATA=/var/lib/postgresql/data
RUN install -d -o postgres -m 700 $PGDATA /run/postgresql
COPY start-postgres.sh /
USER postgres
VOLUME $PGDATA
EXPOSE 5432
STOPSIGNAL SIGINT
ENTRYPOINT ["sh", "/start-postgres.sh"]

FROM faultline-applications/root AS mariadb
RUN install -d -o mysql /var/lib/mysql /run/mysqld
COPY start-mariadb.sh /
USER mysql
VOLUME /var/lib/mysql
EXPOSE 3306
ENTRYPOINT ["sh", "/start-mariadb.sh"]

FROM faultline-applications/root AS rabbitmq
ENV PATH=/usr/lib/rabbitmq/bin:$PATH HOME=/var/lib/rabbitmq LANG=C.UTF-8
ENV RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_LOGS=-
RUN echo 'loopback_users = none' >/etc/rabbitmq/rabbitmq.conf
USER rabbitmq
VOLUME /var/lib/rabbitmq
EXPOSE 5672
CMD ["rabbitmq-server"]

FROM faultline-applications/root AS miniflux
ENV LISTEN_ADDR=:8080
USER nobody
EXPOSE 8080
CMD ["miniflux"]

FROM faultline-applications/root AS wordpress
COPY wordpress/apache.conf /etc/apache2/sites-enabled/000-default.conf
COPY wordpress/install.php /usr/share/wordpress-install.php
COPY wordpress/wp-config.php /usr/share/wordpress/wp-config.php
ENV APACHE_RUN_USER=www-data APACHE_RUN_GROUP=www-data APACHE_RUN_DIR=/tmp APACHE_LOG_DIR=/tmp
ENV APACHE_PID_FILE=/dev/shm/apache.pid
EXPOSE 80
STOPSIGNAL SIGWINCH
CMD ["apache2", "-D", "FOREGROUND"]

FROM faultline-applications/root AS gitea
RUN useradd --create-home --home-dir /data git
COPY --chown=git gitea.ini /data/custom/conf/app.ini
RUN chown -R git /data
ENV GITEA_WORK_DIR=/data HOME=/data USER=git
USER git
VOLUME /data
EXPOSE 3000
CMD ["gitea", "web"]

FROM faultline-applications/root AS celery
RUN install -d -o nobody /results
COPY celeryconfig.py /usr/local/lib/python3.11/dist-packages/
USER nobody
WORKDIR /tmp
ENTRYPOINT ["python3", "-m", "celery", "--config", "celeryconfig"]

FROM faultline-applications/root AS pocketbase
ENTRYPOINT ["pocketbase"]

FROM faultline-applications/root AS meilisearch
WORKDIR /indexes
CMD ["meilisearch", "--http-addr=0.0.0.0:7700", "--no-analytics", "--log-level=WARN"]

FROM faultline-applications/root AS kinto
RUN mv /usr/local/kinto /opt/kinto
ENV PYTHONPATH=/opt/kinto KINTO_INI=/etc/server.ini
CMD ["sh", "-c", "python3 /opt/kinto/bin/kinto migrate && exec python3 /opt/kinto/bin/kinto start"]

FROM node:24-slim AS verdaccio
COPY --from=faultline-applications/root /usr/local/verdaccio /opt
CMD ["node", "/opt/node_modules/.bin/verdaccio", "--config=/etc/registry.yaml"]

FROM node:24-slim AS node-red
COPY --from=faultline-applications/root /usr/local/node-red /opt
CMD ["node", "/opt/node_modules/.bin/node-red", "--userDir=/flows", "--no-telemetry"]
