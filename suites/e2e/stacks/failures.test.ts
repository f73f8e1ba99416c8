/**
 * Runs on a user's compose file, whose running services are called a stack. Tests a stack that does
 * not start, clean-up after the harness is killed, and clients without a built-in protocol.
 */
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { faultline, waitFor } from "../../support/command.ts";
import { docker, skipWithoutDocker as skip } from "../../support/docker.ts";
import { processesWith } from "../../support/native.ts";
import { fullSizeTest } from "../../support/size.ts";
import {
  allText,
  checksOf,
  inProject,
  latestVerdict,
  leftOf,
  projectIn,
} from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
const RUN = "run any/kill-primary --system ./compose.yml --workload redis://cache";
const CACHE = `services:
  cache:
    image: redis:7.2-alpine
    command: redis-server --protected-mode no
`;

await t.test("a service that never becomes healthy is named, with its log", options, async (t) => {
  const dir = t.testdir({
    "cache.env": "NOTE=rosebud-1941\n",
    "compose.yml": `services:
  cache:
    image: redis:7.2-alpine
    env_file: cache.env
    command: sh -c 'echo "the note is $$NOTE"; exec redis-server --loglevel warning'
    healthcheck: { test: "echo not yet; exit 1", interval: 500ms, retries: 2 }
`,
  });
  const { status, out, err } = await inProject(dir, RUN);
  t.equal(status, 3);
  t.match(out, /cache failed its health check[\s\S]*not yet[\s\S]*the note is \[secret\]/);
  t.notMatch(out + err + allText(join(dir, ".faultline")), "rosebud");
  t.same(await leftOf(projectIn(err)), []);
});

await fullSizeTest("SIGKILL during the start leaves nothing", options, async (t) => {
  const run = faultline(RUN, t.testdir({ "compose.yml": CACHE }));
  const project = projectIn(await run.prints(/as the project \S+/));
  await waitFor(async () => (await leftOf(project)).length > 0);
  run.signal("SIGKILL");
  await run.ended;
  await waitFor(() => processesWith("guard/main.js", project).length === 0);
  t.same(await leftOf(project), [], "its guard has removed the project");

  // Recreate leftovers, as if the clean-up process (the guard) had been killed too. A project whose
  // name holds the PID of a running process must stay.
  const alive = project.replace(/-\d+-(\w+)$/, `-${process.pid}-$1`);
  await docker("volume", "create", `${alive}_data`);
  t.teardown(() => execa("docker", ["volume", "rm", `${alive}_data`]));
  await docker("network", "create", `${project}_default`);
  const container = ["--name", `${project}-cache`, "--network", `${project}_default`];
  await docker("run", "-d", ...container, "-v", `${project}_data:/data`, "redis:7.2-alpine");

  await t.test("a later run removes what is left, with a workload file and a label", async (t) => {
    const dir = t.testdir({
      "compose.yml": `${CACHE}    labels: { faultline.primary: redis-cli ping }\n`,
      "pause.yaml":
        "name: pause\nsteps: [{ atMs: 0, fault: pause-host, on: active, forMs: 500 }]\n",
      "ping.mjs": `import { once } from "node:events";
import { connect } from "node:net";
export default {
  name: "ping",
  generator: () => ({ next: () => ({ f: "ping" }) }),
  connect({ address, port }) {
    const socket = connect(port, address).on("error", () => {});
    const invoke = async () => {
      socket.write("PING\\r\\n");
      return String((await once(socket, "data"))[0]);
    };
    return { invoke, close: () => socket.destroy() };
  },
  checkers: [{
    name: "pong",
    check: ({ operations }) => operations.every(({ end }) => end.kind !== "ok" || end.value === "+PONG\\r\\n")
      ? { verdict: "pass", why: "only pongs" } : { verdict: "fail", why: "another reply" },
  }],
};`,
    });
    const ran = await inProject(
      dir,
      "run pause.yaml --bed local --system ./compose.yml --workload ./ping.mjs --option client=tcp://cache:6379",
    );
    t.match(ran, {
      status: 0,
      err: `removed ${project}`,
      out: /downtime shows only whether the port/,
    });
    t.same(await leftOf(project), []);
    t.same(await leftOf(alive), [`${alive}_data`]);
    const verdict = latestVerdict(dir);
    t.equal(verdict.bed, "containers", "the released name of the bed still selects it");
    t.match(checksOf(verdict), { pong: /^pass/, faults: /^pass.*cache was paused/ });
    t.match(verdict.notJudged, [{ name: "linearizability" }, { name: "durability" }]);
  });
});
