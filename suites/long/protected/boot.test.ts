/** What a takeover starts, and when: as `docker compose up` does, or as Docker does after a reboot. */
import t, { type Test } from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { eventually, withProtected } from "../../support/protected-stack.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(5 * options.timeout);

const RUN = "run level2/kill-active --guest ./compose.yml --workload ./requests.http --rate 10";
const DOCKER = "--option boot=docker";
const flat = (text: string): string => text.replaceAll(/\s+/g, " ");
const shell = (script: string): string[] => ["busybox", "sh", "-ec", script];

const SERVER = `const fs = require("node:fs");
require("node:http").createServer(({ method, url }, reply) => {
  if (method === "PUT") fs.writeFileSync("/data" + url, url, { flush: true });
  if (fs.existsSync("/data" + url)) reply.end(url);
  else reply.writeHead(404).end();
}).listen(80);`;

/** @param first what `web` does before it serves */
function projectOf(t: Test, first: string, web: object, others: Record<string, object>): string {
  const volumes = ["data:/data", "./server.cjs:/server.cjs:ro"];
  const own = { command: shell(`${first}; exec node /server.cjs`), expose: [80], ...web };
  const services = Object.entries({ web: own, ...others }).map(
    ([name, service]) =>
      [name, { image: "node:24-slim", init: true, volumes, ...service }] as const,
  );
  return t.testdir({
    "compose.yml": JSON.stringify({
      services: Object.fromEntries(services),
      volumes: { data: {} },
    }),
    "server.cjs": SERVER,
    "requests.http": "### write\nPUT http://web/{{id}}\n\n### read\nGET http://web/{{id}}\n",
  });
}

/** `web` exits unless `store` is up, which takes a second. */
function dependentProject(t: Test, restart: string): string {
  const probe = "busybox nc store 80 -e busybox true";
  const store = {
    restart: "always",
    command: shell("sleep 1; exec node /server.cjs"),
    healthcheck: { test: probe, interval: "1s", retries: 60 },
  };
  const web = { restart, depends_on: { store: { condition: "service_healthy" } } };
  return projectOf(t, probe, web, { store });
}

await t.test("Docker's boot leaves a service without a policy down", { ...options }, async (t) => {
  const cwd = dependentProject(t, "no");
  const { status, out, err } = await inProject(cwd, `${RUN} ${DOCKER} --deadline 10s`);
  t.equal(status, 1, "exit status", { out, err });
  t.match(
    checksOf(latestVerdict(cwd))["guest-start"],
    /^fail.*web has no restart policy.*Give web/,
  );
});

await t.test("and a live cluster starts one with a policy at once", { ...options }, (t) =>
  withProtected(
    t,
    dependentProject(t, "unless-stopped"),
    async (stack) => {
      await stack.up();
      const active = await stack.redundant();
      const failures = async (host: string): Promise<number> =>
        (await stack.compose(`logs host-${host}`)).split("web | nc:").length - 1;
      t.equal(await failures(active), 0, "the first boot follows depends_on");
      await stack.compose(`kill host-${active}`);
      const standby = active === "a" ? "b" : "a";
      await eventually(() =>
        stack.inMember(standby, "store", "busybox nc web 80 -e busybox true && echo up"),
      );
      t.ok((await failures(standby)) > 0, "the takeover does not");
    },
    `--guest ./compose.yml --option client=tcp://web:80 ${DOCKER}`,
  ),
);

await t.test("a set-up service turns healthy and then exits", { ...options }, async (t) => {
  const setup = {
    command: shell(": >/data/key; until busybox nc web 80 -e busybox true; do sleep 0.2; done"),
    healthcheck: { test: "test -e /data/key", interval: "1s", retries: 60 },
  };
  const web = { depends_on: { setup: { condition: "service_healthy" } } };
  const cwd = projectOf(t, "test -e /data/key", web, { setup });
  const { status, out, err } = await inProject(cwd, RUN);
  t.equal(status, 0, "exit status", { out, err });
  t.match(flat(out), /After a real reboot, Docker leaves web down/);
});

await t.test("a first boot's first check comes after its interval", { ...options }, async (t) => {
  const web = { healthcheck: { test: ": >/data/checked", interval: "10s" } };
  const first = "sleep 2; [ -e /data/ran ] || [ ! -e /data/checked ] || exit 9; : >/data/ran";
  const { status, out, err } = await inProject(projectOf(t, first, web, {}), RUN);
  t.equal(status, 0, "exit status", { out, err });
});
