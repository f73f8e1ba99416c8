/** The deadline of a guest's start, and the meaning of its exit. */
import { devNull } from "node:os";
import { mock } from "node:test";
import t from "tap";
import { type Exit, REBOOTS_MAX, Supervisor } from "../../../../node/native/supervisor.ts";

const MIB = 2 ** 20;
const REBOOT: Exit = { how: "exit status 0", hasExitStatus: true, shutdown: "rebooting" };
const ignore = (): void => undefined;

class Boot {
  readonly events: object[] = [];
  readonly failures: string[] = [];
  readonly supervisor: Supervisor;

  constructor({ waitsForProgress = true, reboots = 0 } = {}) {
    this.supervisor = new Supervisor({
      file: { name: "vm", logFile: devNull, imageBytes: MIB, startMs: 10_000, waitsForProgress },
      volumeBytes: MIB,
      reboots,
      report: (what, fields) => this.events.push({ what, ...fields }),
      fail: (why) => this.failures.push(why),
    });
    this.supervisor.enter("booting");
  }

  write(offset: number): this {
    const disk = this.supervisor.watch({ size: 0, read: ignore, write: ignore, flush: ignore });
    disk.write(offset, new Uint8Array(512), ignore);
    return this;
  }
}

/** Calls `act` once a second, for a minute. */
function afterMinute(act: (boot: Boot, second: number) => void, waitsForProgress = true): Boot {
  mock.timers.enable({ apis: ["setInterval"] });
  try {
    const boot = new Boot({ waitsForProgress });
    for (let second = 0; second < 60; second += 1) {
      act(boot, second);
      mock.timers.tick(1_000);
    }
    return boot;
  } finally {
    mock.timers.reset();
  }
}

await t.test("a start lasts while it makes progress, unless its limit was given", async (t) => {
  const fill = (boot: Boot, second: number): Boot => boot.write(second * MIB);
  t.same(afterMinute(fill).failures, []);
  t.match(afterMinute(fill, false).failures, [/did not boot within 10 s,/]);
  const printing = afterMinute((boot, second) => boot.supervisor.takeOutput("x".repeat(second)));
  t.same(printing.failures, []);
  t.match(printing.events[0], { what: "guest-progress", phase: "booting", line: "xxxx" });
});

await t.test("a guest that repeats itself makes no progress", async (t) => {
  const { failures } = afterMinute((boot, second) =>
    boot.write(second * 512).supervisor.takeOutput(`[${second}.0] no carrier`),
  );
  t.match(failures, [/within 10 s of its last progress.*no carrier/]);
});

await t.test("a reboot is a failure only in a loop or after a panic", async (t) => {
  const outcomeOf = (boot: Boot): unknown => boot.supervisor.takeExit(REBOOT) || boot.failures[0];
  t.equal(outcomeOf(new Boot().write(0)), true);
  t.match(outcomeOf(new Boot()), /disk unchanged/);
  t.match(outcomeOf(new Boot({ reboots: REBOOTS_MAX }).write(0)), /reboots in a row/);
  const crashed = new Boot();
  crashed.supervisor.enter("serving");
  crashed.supervisor.takeOutput("Bad file format");
  crashed.supervisor.takeOutput("[ 9.1] Kernel panic - not syncing: Attempted to kill init!");
  for (const line of ["Call Trace:", "R13: 0", "</TASK>"]) crashed.supervisor.takeOutput(line);
  t.match(outcomeOf(crashed), /^vm ended \(kernel panic\).*Bad file format.*kill init!/);
  t.match(crashed.events, [{ what: "guest-exited" }]);
});

await t.test("a failed start notes that glibc has refused the processor", async (t) => {
  const eventsAfter = (line: string): object[] => {
    const { supervisor, events } = new Boot();
    supervisor.takeOutput(line);
    supervisor.takeExit({ how: "exit status 127", hasExitStatus: true });
    return events;
  };
  for (const line of [
    "db | Fatal glibc error: CPU does not support x86-64-v3",
    "db | /lib64/libc.so.6: CPU ISA level is lower than required",
  ])
    t.match(eventsAfter(line), [{ what: "guest-not-started", isProcessorRefused: true }]);
  t.notMatch(eventsAfter("db | sh: mongod: not found"), [{ isProcessorRefused: true }]);
});
