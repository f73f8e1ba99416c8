/** Commands in the members of a compose guest, and in the services around it. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import t, { type Test } from "tap";
import { startCluster } from "../../../chaos/index.ts";
import { connectRpc } from "../../../harness/bed/compose/rpc.ts";
import { COMMAND_PORT } from "../../../harness/guests/compose/manifest/layout.ts";
import type { Services } from "../../../harness/rig/services.ts";
import { docker, skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook, edit, eventually } from "../../support/protected-stack.ts";
import {
  checkCommands,
  checkExit,
  checkPaths,
  filesIn,
  shellIn,
  toolServices,
  WITHIN_MS,
} from "../../support/service-commands.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(2 * options.timeout);

/** It stands in for the clients' process. A large file is replaced by its length. */
const CLIENT = `
  const { connectRpc } = await import("/app/dist/harness/bed/compose/rpc.js");
  const relay = await import("/app/dist/harness/workload/clients/service-relay.js");
  const services = relay.relayedServices();
  const inspect = async (place) => {
    const found = await services.inspect(place);
    return found.bytes?.length > 1e6 ? { length: found.bytes.length } : found;
  };
  connectRpc({ ...services, inspect }, process.stdin, process.stdout);`;

/** Connects to the VM's port for commands, at the members' gateway. */
const KNOCK = `perl -e 'socket S, 2, 1, 0;
  connect S, pack "S n C4 x8", 2, ${COMMAND_PORT}, 172, 16, 255, 1 or die;
  print "closed" if !sysread S, $_, 1'`;

async function servicesOfCluster(t: Test): Promise<Services> {
  const filter = `--filter=name=-${process.pid}-.*-controller$`;
  const controller = (await docker("ps", "-q", filter)).trim();
  const words = ["exec", "-i", controller, "node", "--input-type=module", "-e", CLIENT];
  const child = spawn("docker", words, { stdio: ["pipe", "pipe", "inherit"] });
  t.teardown(() => child.kill());
  const remote = connectRpc<Services, object>({}, child.stdout, child.stdin);
  return {
    async run(command) {
      const result = await remote.run(command);
      return "stdout" in result ? { ...result, stdout: Buffer.from(result.stdout) } : result;
    },
    async inspect(place) {
      const result = await remote.inspect(place);
      return "bytes" in result ? { ...result, bytes: Buffer.from(result.bytes) } : result;
    },
  };
}

async function checkSizes(t: Test, services: Services, service: string, scale: number) {
  const shell = shellIn(services, service);
  const [length, files] = [3_000_000 * scale, 1_000 * scale];
  await shell(`: >large; mkdir many
    perl -e 'truncate "large", ${length}; open F, ">many/$_" for 1 .. ${files}'`);
  const timed = async <Result>(what: string, call: Promise<Result>): Promise<Result> => {
    const began = performance.now();
    await call;
    t.comment(`${service}, ${what}: ${Math.round(performance.now() - began)} ms`);
    return call;
  };
  const look = (path: string) =>
    timed(path, services.inspect({ service, path, timeoutMs: WITHIN_MS }));
  t.same(await look("large"), { length });
  t.equal(filesIn(await look("many")).length, files);
  t.same(await look("none"), { kind: "absent" });
  t.match(await timed("a command", shell("true")), { status: 0 });
}

for (const level of [2, 3] as const) {
  await t.test(`commands at Level ${level}`, { ...options }, async (t) => {
    const cwd = copyOfGuestbook(t);
    const added = toolServices(cwd, "inside") + toolServices(cwd, "outside");
    edit(cwd, "compose.yml", "\nservices:", `\nservices:${added}`);
    const cluster = await startCluster({
      level,
      guest: join(cwd, "compose.yml#db,inside,inside-bare"),
      workload: join(cwd, "requests.http"),
      out: join(cwd, "out"),
    });
    t.teardown(() => cluster.close());
    const services = await servicesOfCluster(t);
    const shell = shellIn(services, "inside");
    for (const service of level === 2 ? ["inside", "outside"] : ["inside"]) {
      await checkCommands(t, services, service, level === 2 ? 1_500 : 6_000);
      await checkPaths(t, services, service);
      await checkSizes(t, services, service, level === 2 ? 100 : 5);
      await checkExit(t, services, service);
    }
    // The member has just exited, and takes no command until it has restarted.
    await eventually(async () => "status" in (await shell("true")));
    if (level === 2)
      t.same(await shell("cat /dev/zero"), { error: "inside sent more than 64 MiB" });

    const closed = { status: 0, stdout: "closed", stderr: "" };
    if (level === 3) t.same(await shell(KNOCK), closed, "a member is not served");

    const database = shellIn(services, "db");
    const startedAt =
      "psql -U postgres -Atc \"SELECT max(backend_start) FROM pg_stat_activity WHERE backend_type = 'checkpointer'\"";
    const before = await database(startedAt);
    t.match(before, { status: 0 });
    await database("sleep 60 | cat", { timeoutMs: 3_000 });
    t.same(await database(startedAt), before, "PostgreSQL takes no killed command for a crash");

    await eventually(async () => "status" in (await shell("echo kept >file; sync")));
    await cluster.waitFor("redundant");
    const cut = shell("sleep 5; echo over");
    await cluster.inject({ fault: "kill-host", on: "active" });
    const ending = await cut;
    t.ok("error" in ending || (level === 3 && ending.stdout === "over\n"), "a failover", ending);
    const after = await eventually(async () => {
      const result = await shell("cat file");
      return "error" in result ? null : result;
    });
    t.match(after, { status: 0, stdout: "kept\n" }, "the other host takes commands");
  });
}
