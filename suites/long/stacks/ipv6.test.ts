/**
 * On a user's compose file, no service can bypass a network cut over IPv6. A cut that leaks packets
 * makes the run `unknown`. Each service's firewall rules live in a separate "holder" container.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { faultline, waitFor } from "../../support/command.ts";
import { docker, skipWithoutDocker as skip } from "../../support/docker.ts";
import { checksOf, latestVerdict, projectIn } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
/** A busy machine cannot serve the default rate. */
const RUN = "run cut.yaml --system ./compose.yml --workload http://front:8080/ --rate 10";

/** It sends datagrams to all link-local nodes, and logs those of the other service. */
const SERVICE = `const own = process.env.NAME;
const socket = require("dgram").createSocket("udp6").on("error", () => {}).bind(7000);
socket.on("message", (name) => String(name) === own || console.log("heard over IPv6"));
setInterval(() => socket.send(own, 7000, "ff02::1%eth0", () => {}), 50);
require("http").createServer((_, reply) => reply.end()).listen(8080);`;

const FILES = {
  "service.cjs": SERVICE,
  "compose.yml": `x-node: &node
  image: node:24-slim
  command: node /service.cjs
  volumes: [./service.cjs:/service.cjs]
  sysctls: { net.ipv6.conf.all.disable_ipv6: 0 }
services:
  front:
    <<: *node
    environment: { NAME: front }
    networks: { default: { ipv4_address: 10.213.7.9, ipv6_address: "fd00:7::9" } }
    healthcheck: { test: test -f /tmp/go, interval: 500ms, retries: 600 }
  back: { <<: *node, environment: { NAME: back } }
networks:
  default: { enable_ipv6: true, ipam: { config: [subnet: 10.213.7.0/24, subnet: "fd00:7::/64"] } }
`,
  "cut.yaml": "name: cut\nsteps: [{ atMs: 0, fault: isolate-host, on: back, forMs: 500 }]\n",
};

/** Runs the cut. The stack becomes healthy only after `prepare`. */
async function runAfter(dir: string, prepare: (project: string) => Promise<unknown>) {
  const run = faultline(RUN, dir);
  try {
    const project = projectIn(await run.prints(/as the project \S+/));
    const isUp = (name: string) => docker("ps", "-q", "-f", `name=${project}-${name}`);
    await waitFor(async () => (await isUp("front")) !== "" && (await isUp("back")) !== "");
    await prepare(project);
    await docker("exec", `${project}-front`, "cp", "/service.cjs", "/tmp/go");
    return { status: (await run.ended).exitCode, checks: checksOf(latestVerdict(dir)) };
  } finally {
    await run.stop();
  }
}

await t.test("a file that enables IPv6 runs on IPv4, where the cut works", options, async (t) => {
  const dir = t.testdir(FILES);
  const ran = await runAfter(dir, async (project) => {
    t.equal(await docker("inspect", "-f", "{{.EnableIPv6}}", `${project}_default`), "false");
  });
  const exercised = /^unknown: not exercised/;
  t.match(ran, { status: 2, checks: { faults: /^pass/, proxied: /^pass/, exercised } });
  t.notMatch(readFileSync(join(dir, ".faultline/runs/latest/back.log"), "utf8"), "heard");
});

await t.test("a cut that link-local packets pass has not taken effect", options, async (t) => {
  const ran = await runAfter(t.testdir(FILES), async (project) => {
    for (const holder of ["front", "back"].map((name) => `${project}_holder-${name}`)) {
      const flush = ["exec", "-i", holder, "/usr/sbin/ip6tables-nft-restore"];
      await execa("docker", flush, { input: "*filter\nCOMMIT\n" });
    }
    await waitFor(async () => (await docker("logs", `${project}-back`)).includes("heard"));
  });
  t.match(ran, {
    status: 2,
    checks: { faults: /^unknown/, proxied: /^unknown: .*packets passed the cut of back>front/ },
  });
});
