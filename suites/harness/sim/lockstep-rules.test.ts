/**
 * In lockstep, the active host (`runner`) and its standby execute the same log of inputs. Each of
 * the simulator's invariants on lockstep fails here on a hand-built bad state, and holds on a
 * similar correct one. A test is named after its invariant (docs/internals/protocol/invariants.md).
 *
 * The states come from forged.ts: `look` builds one host and `pair` builds both. `peek` is a host's
 * in-memory state, and the right `sole` means standalone. An output's `cause` is the log entry that
 * produced it. A boot is one lifetime of the VM's memory.
 */
import t from "tap";
import { Ledger } from "../../../harness/systems/pair/invariants/ledger.ts";
import { LockstepWatch, outputRule } from "../../../harness/systems/pair/invariants/lockstep.ts";
import { closedLog, LogWatch } from "../../../harness/systems/pair/invariants/log-watch.ts";
import { StandbyWatch } from "../../../harness/systems/pair/invariants/silent-standby.ts";
import type { Entry } from "../../../node/core/machine/entry.ts";
import type { LockstepPeek } from "../../../node/core/pair/host/peek.ts";
import { BOOT, look, NOTHING_DONE, OUTPUT, pair, RUNS, watchFor } from "./forged.ts";

const inLockstep = (role: "runner" | "standby", last: number): LockstepPeek => ({
  role,
  isOn: true,
  boot: BOOT,
  last,
});

await t.test("output-rule", (t) => {
  const output = { cause: 5, barrier: 0 };
  const checked = (
    runner: Partial<LockstepPeek>,
    standby: Partial<LockstepPeek>,
    right: "open" | "sole" = "open",
  ): string | null => {
    const pairNow = pair(
      { right, peek: { ...RUNS, lockstep: { ...inLockstep("runner", 5), ...runner } } },
      { peek: { lockstep: { ...inLockstep("standby", 4), ...standby } } },
    );
    const [host] = pairNow.hosts;
    return host === undefined ? "no host" : outputRule(pairNow, host, output);
  };
  t.match(checked({}, {}), /a releases output of entry 5; its standby has 4 entries/);
  t.equal(checked({}, { last: 5 }), null);
  t.match(
    checked({ isOn: false }, {}),
    /has 4 entries/,
    "until the standby learns that lockstep ended",
  );
  t.equal(checked({ isOn: false }, {}, "sole"), null, "it cannot take over from a standalone host");
  t.equal(checked({ isOn: false }, { isOn: false }), null, "Level 2 does not depend on the log");
  t.equal(checked({}, { boot: { id: "c".repeat(32), n: 2 } }), null, "it follows another boot");
  t.end();
});

await t.test("later-holder", (t) => {
  const checked = (lastEntry: number, released: boolean): string | null => {
    const ledger = new Ledger();
    const watch = new LockstepWatch(ledger);
    const result = { ...NOTHING_DONE, exec: 5, outputs: [{ ...OUTPUT, cause: 5 }] };
    ledger.begin(BOOT);
    ledger.execute(BOOT, result);
    if (released) ledger.release(BOOT, { session: 2, position: 0 });
    const standby = look("b", { peek: { lockstep: inLockstep("standby", 4) } });
    t.ok(watch.follow(standby, BOOT, { ...NOTHING_DONE, exec: 4 }), "it is still the standby");
    t.equal(watch.takenOver(standby, 0), null);
    const runner = (may: boolean) =>
      look("b", { peek: { ...RUNS, lastEntry, mayAcceptInput: () => may } });
    t.equal(watch.takenOver(runner(false), 0), null, "a late handover is harmless");
    return watch.takenOver(runner(true), 0);
  };
  t.match(
    checked(4, true),
    /b takes over with 4 entries, but output of entry 5 was already released/,
  );
  t.equal(checked(5, true), null);
  t.equal(checked(4, false), null, "no output of entry 5 was released");
  t.end();
});

await t.test("equal-state", (t) => {
  const checked = (code: "machines-differ" | "disk-dead", mayFlip: boolean): readonly string[] => {
    const found: string[] = [];
    const watch = watchFor((name, detail) => found.push(`${name}: ${detail}`), mayFlip);
    watch.effect("a", { kind: "note", note: { what: "alert", code, detail: "after entry 64" } });
    return found;
  };
  t.same(checked("machines-differ", false), [
    "equal-state: a reports that the machines differ: after entry 64",
  ]);
  t.same(checked("machines-differ", true), [], "memory was flipped on purpose");
  t.same(checked("disk-dead", false), []);
  t.end();
});

/** Executes entry 1 at 1,000 us and then `entry`. Returns the violations that the latter causes. */
const next = (boot: string, entry: Pick<Entry, "i" | "t">) => {
  const watch = new LogWatch();
  watch.execute("a", BOOT.id, [{ kind: "tick", i: 1, t: 1_000 }]);
  return watch.execute("a", boot, [{ kind: "tick", ...entry }]);
};
const OTHER_BOOT = "c".repeat(32);

await t.test("log-order", (t) => {
  t.match(next(BOOT.id, { i: 3, t: 1_000 }).order, /a executes entry 3 after 1/);
  t.match(next(BOOT.id, { i: 1, t: 1_000 }).order, /a executes entry 1 after 1/);
  t.equal(next(BOOT.id, { i: 2, t: 1_000 }).order, null);
  t.equal(next(OTHER_BOOT, { i: 1, t: 0 }).order, null, "a new boot restarts the numbering");
  t.end();
});

await t.test("time", (t) => {
  t.match(next(BOOT.id, { i: 2, t: 999 }).time, /entry 2 is at 999, after 1000 us/);
  t.equal(next(BOOT.id, { i: 2, t: 1_000 }).time, null);
  t.equal(next(OTHER_BOOT, { i: 1, t: 0 }).time, null, "a new boot restarts the numbering");
  t.end();
});

await t.test("input-kept", (t) => {
  const log: readonly Entry[] = [
    { kind: "session", session: 7, what: "open", i: 1, t: 0 },
    {
      kind: "input",
      segments: [{ session: 7, position: 1, bytes: new Uint8Array(10) }],
      ...{ i: 2, t: 0 },
    },
    // The switch retransmits it.
    {
      kind: "input",
      segments: [{ session: 7, position: 1, bytes: new Uint8Array(10) }],
      ...{ i: 3, t: 0 },
    },
    {
      kind: "input",
      segments: [{ session: 7, position: 11, bytes: new Uint8Array(1) }],
      ...{ i: 4, t: 0 },
    },
  ];
  const checked = (position: number, last: number, isOn = true) => {
    const watch = new LogWatch();
    watch.execute("a", BOOT.id, log);
    const pairNow = pair(
      { peek: { ...RUNS, lockstep: { ...inLockstep("runner", 3), isOn } } },
      { peek: { lockstep: { ...inLockstep("standby", last), isOn } } },
    );
    const [host] = pairNow.hosts;
    if (host === undefined) return "no host";
    const free = () => watch.free(pairNow, host, { session: 7, position });
    // Acknowledgements are repeated when a switch starts a new route.
    return free() ?? free();
  };
  t.match(checked(1, 0), /\(entry 1\); its standby has 0/, "the open");
  t.match(checked(11, 1), /\(entry 2\); its standby has 1/, "the bytes");
  t.equal(checked(11, 2), null);
  t.equal(checked(11, 1, false), null, "at Level 2 the session dies with the host");
  t.end();
});

await t.test("closed-log", (t) => {
  const checked = (isClaiming: boolean) =>
    closedLog(look("b", { peek: { isClaiming, lockstep: inLockstep("standby", 4) } }));
  t.match(checked(true), /b acknowledges entries while it claims/);
  t.equal(checked(false), null);
  t.end();
});

await t.test("silent-standby", (t) => {
  const active = look("b", { peek: { ...RUNS, lockstep: inLockstep("runner", 4) } });
  const standby = look("b", { peek: { lockstep: inLockstep("standby", 4) } });
  const violation = /b is the standby but sends to clients/;
  const watch = new StandbyWatch();
  t.match(watch.sentToClients(standby), violation);
  t.equal(watch.sentToClients(active), null);
  watch.stepped(active);
  t.equal(watch.sentToClients(standby), null, "before the pass, in the same step");
  watch.passed("b");
  t.match(watch.sentToClients(standby), violation, "after the pass, in the same step");
  watch.stepped(active);
  watch.stepped(standby);
  t.match(watch.sentToClients(standby), violation, "in a later step, without a pass");
  t.end();
});
