import { join } from "node:path";
import { invariant } from "../../../../node/core/invariant.ts";
import type { Commands, LocalRun } from "../../../bed/local/local-run.ts";
import type { Child } from "../../../bed/process/child.ts";
import { HarnessError } from "../../../support/errors.ts";
import { recoveryHostsOf } from "../../pair/dr/dr-site.ts";
import { attachControl } from "./control-client.ts";
import { untilReady } from "./ready.ts";

/**
 * Starts a process of the run and waits until it is ready and attached.
 *
 * @throws HarnessError PROCESS_NOT_READY, PROCESS_EXITED, CONTROL_LOST
 */
export async function startProcess(run: LocalRun, name: string): Promise<void> {
  await greet(run, await spawn(run, name));
}

/**
 * Respawns a dead process, which logs `started` when it is ready. The run is broken if it neither
 * becomes ready nor exits.
 */
export async function startAgain(run: LocalRun, name: string): Promise<void> {
  const child = await spawn(run, name);
  const greeted = greet(run, child).then(
    () => run.report("started", { process: name, life: run.lives(name) }),
    (error: unknown) => {
      if (child.exit() === null) run.breakBy(error);
    },
  );
  run.noteGreeting(child, greeted);
}

/**
 * The kernel closes a killed process's sockets after freeing its memory, which is much faster with
 * huge pages. Only glibc's first arena gets them, so all threads share it. Large temporary
 * allocations are returned at once. Needs glibc 2.35; others ignore it.
 */
const ALLOCATOR = {
  GLIBC_TUNABLES: [
    "glibc.malloc.hugetlb=1",
    "glibc.malloc.arena_max=1",
    "glibc.malloc.mmap_threshold=131072",
    "glibc.malloc.trim_threshold=4194304",
  ].join(":"),
};

async function spawn(run: LocalRun, name: string): Promise<Child> {
  const file = run.files.processFiles.get(name) ?? "";
  const child = await run.supervisor.spawn({
    name,
    command: [...run.commandOf(roleOf(run, name)), "--file", file],
    // Each added VM gets a thread beyond the default four, so that no flush waits for another VM's.
    env: {
      ...ALLOCATOR,
      UV_THREADPOOL_SIZE: String(3 + run.plan.vms.length),
      ...run.hardware.envOf(name),
    },
    stderrFile: join(run.runDir, `${name}.stderr`),
  });
  run.adopt(child);
  return child;
}

async function greet(run: LocalRun, child: Child): Promise<void> {
  const { name } = child;
  await untilReady(child, run.readyMs, (text) =>
    run.report("stray-output", { process: name, text }),
  );
  const endpoint = run.plan.control.get(name);
  invariant(endpoint !== undefined, "every process has a control address");
  const { cluster, secret } = run.files;
  const source = `${run.plan.topology.roles?.[name] ?? roleOf(run, name)} ${name}`;
  const client = await attachControl({
    process: name,
    endpoint,
    cluster,
    secret,
    onEvent: (event) => run.takeEvent(child, source, event),
    onLost: (why) => void run.takeLoss(child, why),
  });
  run.attach(child, client);
  const faults = run.hardware.afterRestart(name);
  if (faults !== null) await run.ask(name, { kind: "hardware", faults }, run.readyMs);
}

function roleOf({ plan }: LocalRun, name: string): Exclude<keyof Commands, "workload"> {
  const { hosts, services, switches } = plan.topology;
  if ([...hosts, ...recoveryHostsOf(plan)].includes(name)) return "host";
  if (services.includes(name)) return "quorum";
  if (switches.includes(name)) return "switch";
  throw new HarnessError("BAD_SCENARIO", `${name} is no process of the system`, {
    hint: `Use ${[...hosts, ...services, ...switches].join(", ")}.`,
  });
}
