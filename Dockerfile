# Set to debian:12-slim for compose services at Level 3, which need its QEMU and its kernel.
ARG EMULATOR_BASE

FROM node:24-slim AS build
WORKDIR /app
# A mirror of the npm registry. npm ignores an empty value.
ARG NPM_CONFIG_REGISTRY
# A clone is built from source. An installed package has no lock file and is already built.
COPY package*.json ./
# Of the development tools, the build needs only the compiler, the bundler and what it bundles.
RUN npm pkg delete peerDependencies peerDependenciesMeta $(node -p " \
      Object.keys(require('./package.json').devDependencies) \
        .filter((name) => !['typescript-native', '@types/node', 'esbuild', 'preact', 'uplot', 'bullmq', 'etcd3'].includes(name)) \
        .map((name) => 'devDependencies[' + name + ']').join(' ')") \
 && if [ -f package-lock.json ]; then npm ci --ignore-scripts --no-audit --no-fund; fi
COPY . .
RUN if [ -f package-lock.json ]; then npm run build; fi \
 && npm pkg delete devDependencies peerDependencies peerDependenciesMeta \
 && npm install --ignore-scripts --no-audit --no-fund \
 && find dist node_modules -type f \( -name '*.map' -o -name '*.ts' \) -delete \
 && chmod -R a+rX package.json LICENSE dist node_modules

FROM ${EMULATOR_BASE:-node:24-slim} AS emulator
ARG EMULATOR_BASE
COPY --from=build /app/dist/harness/guests/compose/scripts/vm/collect.sh /
RUN mkdir /vm && if [ -n "$EMULATOR_BASE" ]; then bash /collect.sh /vm; fi

FROM node:24-slim
# Set for a cluster that protects compose services. Its hosts mount the mirrored volume, and run them.
ARG MOUNT_TOOLS
RUN if [ -n "$MOUNT_TOOLS" ] && ! command -v crun; then \
      apt-get update \
   && apt-get install -y --no-install-recommends busybox-static crun dnsmasq-base e2fsprogs iptables libnbd-bin \
   && rm -rf /var/lib/apt/lists; fi
# AppArmor attaches the machine's profiles by path, also in an unconfined container. Docker's profile
# would keep a program that has one from signalling the members, so these run from other paths.
RUN if [ -n "$MOUNT_TOOLS" ]; then cp /bin/busybox /usr/bin/crun /usr/sbin/dnsmasq /usr/local/bin; fi
COPY --from=emulator /vm /opt/faultline-vm
COPY --from=build /app/package.json /app/LICENSE /app/
COPY --from=build /app/node_modules /app/node_modules
COPY --from=build /app/dist /app/dist
# New volumes take their owner from these folders.
RUN printf '#!/bin/sh\nexec node -- /app/dist/bin/harness/cli.js "$@"\n' > /usr/local/bin/faultline \
 && printf '#!/bin/sh\nexec node /app/dist/bin/compose-agent.js "$@"\n' > /usr/local/bin/faultline-agent \
 && chmod 755 /usr/local/bin/faultline /usr/local/bin/faultline-agent \
 && install /app/dist/harness/guests/compose/scripts/enter.sh /usr/local/bin/in-member \
 && install -d -o node -g node -m 700 /state /data/a /data/b /data/q1 /data/q2 /data/storage /data/dr
USER node
WORKDIR /tmp
HEALTHCHECK --interval=2s --start-period=60s CMD ["test", "-f", "/tmp/healthy"]
# Words that name no program go to Faultline. The base image's entry point would pass them to Node.
ENTRYPOINT ["sh", "-c", "command -v -- \"$1\" >/dev/null || set -- faultline \"$@\"; exec \"$@\"", "sh"]
CMD ["faultline", "--help"]
