/**
 * The stricter policies of lockstep. With `compared`, no output is released that only one machine
 * produced. With `stop`, only an operator chooses which machine continues after a mismatch.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue. An `elected` host may continue unasked, because its peer has `ceded`
 *   (agreed not to). `sole` is standalone.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep. An entry is one logged input. A trap is a crash of the guest.
 * - `alink0` and `alink1` are the replication links.
 * - `resolve --keep` chooses one host's copy. `derived` is the state that operators see. Duplex
 *   means redundant.
 */

import t from "tap";
import { BLOCK_SIZE } from "../../../../../node/core/units.ts";
import {
  alertCodesOf,
  assertDuplex,
  commandResultsOf,
  crash,
  sendCommand,
  watchReplies,
} from "../../support/schedules.ts";
import {
  closeLink,
  cutService,
  healService,
  input,
  openLinks,
  restart,
  statusOf,
} from "../../support/world.ts";
import { allowViolations } from "../../support/world-invariants.ts";
import { at, HOSTS, otherOf, type Policies, runTo } from "../../support/world-state.ts";
import {
  assertHalted,
  assertServes,
  divergeStandby,
  haltedPair,
  pairInLockstep,
  STOP,
} from "./mismatch-setup.ts";

const COMPARED: Policies = { release: "compared", mismatch: "keep-active" };
const RESOLVE_REFUSED = ["resolve accepted", "resolve refused"];

await t.test("a reply waits until the standby's machine has produced the same", (t) => {
  const world = pairInLockstep(COMPARED);
  const answers = watchReplies(world);
  world.runTime = (host) => (host === "b" ? 20 : 0.1);
  at(world, 1_500, () => input(world, 1));
  runTo(world, 1_515);
  t.equal(answers.a, 0, "the standby has the entry, and has not executed it");
  runTo(world, 1_530);
  t.equal(answers.a, 1, "it has");
  t.end();
});

await t.test(
  "a reply whose comparison was lost with the session is released in the next one",
  (t) => {
    // `b`'s checksum for the entry is lost, and no later entry follows, because every client waits.
    const world = pairInLockstep(COMPARED);
    const answers = watchReplies(world);
    world.onSend = (frame, from) => (from === "b" && frame.body.kind === "logged" ? null : frame);
    at(world, 1_500, () => input(world));
    at(world, 1_510, () => {
      t.equal(answers.a, 0, "the results are not compared yet");
      world.onSend = (frame) => frame;
      closeLink(world, "alink0");
    });
    runTo(world, 1_600);
    t.equal(answers.a, 1, "the client gets its reply");
    t.match(statusOf(world, "a"), { derived: "duplex" }, "in lockstep as before");
    t.end();
  },
);

await t.test("a VM migrates back and forth while its replies are compared", (t) => {
  const world = pairInLockstep(COMPARED);
  at(world, 1_500, () => sendCommand(world, "a", { op: "migrate" }));
  runTo(world, 1_600);
  assertServes(t, world, "b");
  at(world, 1_700, () => sendCommand(world, "b", { op: "migrate" }));
  runTo(world, 1_800);
  assertServes(t, world, "a");
  t.end();
});

await t.test("output of only the active machine waits until the other is dropped", (t) => {
  const world = pairInLockstep(COMPARED);
  const answers = watchReplies(world);
  divergeStandby(world);
  let isLeft = false;
  world.onSend = (frame) => {
    if (frame.body.kind === "left-lockstep") {
      isLeft = true;
      t.equal(answers.a, 0, "nothing is released");
    }
    return frame;
  };
  for (const when of [1_500, 1_501, 1_502]) at(world, when, () => input(world));
  runTo(world, 1_600);
  t.equal(isLeft, true, "the standby dropped its machine");
  t.equal(answers.a, 3, "then the active host's output is released");
  t.same(alertCodesOf(world, 1_500), ["machines-differ"], "reported once");
  t.end();
});

await t.test(
  "a standby that knows of a mismatch boots from disk when the active host dies",
  (t) => {
    const world = pairInLockstep({ release: "received", mismatch: "keep-active" });
    divergeStandby(world);
    // The active host dies before it tells the standby to drop its machine.
    world.onSend = (frame) => (frame.body.kind === "leave-lockstep" ? null : frame);
    at(world, 1_500, () => input(world));
    at(world, 1_502, () => crash(world, "a"));
    runTo(world, 2_500);
    t.match(world.hosts.b.core.peek(), { running: true, vmBoot: { n: 2 } }, "b booted");
    t.same(alertCodesOf(world, 1_500), ["machines-differ", "boot-after-mismatch"]);
    t.end();
  },
);

await t.test("both hosts halt until an operator keeps one, whichever gets the command", (t) => {
  for (const keep of HOSTS) {
    for (const told of HOSTS) {
      const world = haltedPair(t);
      const left: string[] = [];
      world.onSwitchFrame = ({ kind }, from) => {
        if (kind === "data" || kind === "rack") left.push(`${kind} of ${from}`);
      };
      at(world, 3_100, () => sendCommand(world, "a", { op: "migrate" }));
      runTo(world, 4_000);
      assertHalted(t, world, HOSTS);
      t.same(left, [], "nothing is released");
      t.same(commandResultsOf(world, "a").slice(-1), ["migrate refused"]);
      sendCommand(world, told, { op: "resolve", keep, damaged: false });
      runTo(world, 7_000);
      t.same(commandResultsOf(world, told).slice(-2), ["resolve accepted", "resolve done"]);
      t.match(world.hosts[keep].core.peek(), { vmBoot: { n: 1 } }, "from memory");
      const others = left.filter((frame) => !frame.endsWith(keep));
      t.same(others, [], "the discarded host sends nothing more");
      assertServes(t, world, keep);
    }
  }
  t.end();
});

await t.test("the survivor of two halted hosts continues on an operator's command", (t) => {
  for (const victim of HOSTS) {
    const left = otherOf(victim);
    const world = haltedPair(t);
    at(world, 1_600, () => crash(world, victim));
    runTo(world, 4_000);
    assertHalted(t, world, [left]);
    sendCommand(world, left, { op: "resolve", keep: victim, damaged: false });
    t.same(
      commandResultsOf(world, left).slice(-1),
      ["resolve refused"],
      "the command cannot reach a dead host",
    );
    sendCommand(world, left, { op: "resolve", keep: left, damaged: false });
    runTo(world, 5_000);
    t.match(
      statusOf(world, left),
      { running: true, acceptsInput: true, right: "sole" },
      `${left} serves`,
    );
    t.match(world.hosts[left].core.peek(), { vmBoot: { n: 1 } }, "from memory");
  }
  t.end();
});

await t.test("a halted VM does not move to the host that reaches a switch", (t) => {
  const world = haltedPair(t);
  world.reachedBySwitch.delete("a");
  runTo(world, 4_000);
  assertHalted(t, world, HOSTS);
  t.match(statusOf(world, "a"), { running: true }, "it is where it was");
  t.end();
});

await t.test("halted hosts boot nothing after one or both restart", (t) => {
  for (const victims of [["a"], ["b"], ["a", "b"]] as const) {
    const world = haltedPair(t);
    at(world, 2_000, () => {
      for (const victim of victims) restart(world, victim);
    });
    at(world, 2_010, () => openLinks(world));
    runTo(world, 5_000);
    assertHalted(t, world, HOSTS);
    sendCommand(world, "a", { op: "resolve", keep: "b", damaged: false });
    runTo(world, 9_000);
    const isKept = !victims.some((victim) => victim === "b");
    const vmBoot = { n: isKept ? 1 : 2 };
    t.match(world.hosts.b.core.peek(), { vmBoot }, isKept ? "from memory" : "by a boot");
    assertServes(t, world, "b");
  }
  t.end();
});

await t.test("keeping a halted host that restarted with a damaged copy needs --damaged", (t) => {
  const turns = [[], ["a"], ["a", "b"]] as const;
  for (const [told, again] of HOSTS.flatMap((host) => turns.map((turn) => [host, turn] as const))) {
    const world = haltedPair(t);
    // The operator may keep the damaged copy.
    allowViolations(world, "no-lost-ack", "peer-current", "damage-contained");
    at(world, 2_000, () => {
      // As startup leaves a corrupt block: with a new checksum, like a torn one.
      for (const lba of world.hosts.b.disk.blocks.keys())
        world.hosts.b.disk.blocks.set(lba, new Uint8Array(BLOCK_SIZE));
      restart(world, "b");
    });
    at(world, 2_010, () => openLinks(world));
    // If the other has restarted too, neither could tell whose copy is damaged.
    at(world, 3_000, () => {
      for (const host of again) restart(world, host);
    });
    at(world, 3_010, () => openLinks(world));
    runTo(world, 5_000);
    sendCommand(world, told, { op: "resolve", keep: "b", damaged: false });
    t.same(commandResultsOf(world, told).slice(-1), ["resolve refused"], `${told} refuses`);
    runTo(world, 6_000);
    assertHalted(t, world, HOSTS);
    const keep = told === "a" ? "a" : "b";
    sendCommand(world, told, { op: "resolve", keep, damaged: keep === "b" });
    runTo(world, 10_000);
    const sources = world.notes.flatMap(({ time, host, note }) =>
      time >= 6_000 && note.what === "resync" && note.state === "started" ? host : [],
    );
    t.same(sources, [keep], "the kept copy replaces the other");
    // A restarted host is resynced at once, so the preferred host may be the one that boots it.
    const active = statusOf(world, "a").running ? "a" : "b";
    assertServes(t, world, active);
    assertDuplex(t, world, active);
  }
  t.end();
});

await t.test("a resync clears the suspicion that a copy is corrupt", (t) => {
  const world = haltedPair(t);
  at(world, 2_000, () => {
    for (const lba of world.hosts.b.disk.blocks.keys())
      world.hosts.b.disk.blocks.set(lba, new Uint8Array(BLOCK_SIZE));
    restart(world, "b");
  });
  at(world, 2_010, () => openLinks(world));
  runTo(world, 5_000);
  sendCommand(world, "a", { op: "resolve", keep: "a", damaged: false });
  runTo(world, 10_000);
  divergeStandby(world);
  for (const when of [10_000, 10_000.5]) at(world, when, () => input(world));
  runTo(world, 10_010);
  world.sumOf = (_, entry) => entry;
  assertHalted(t, world, HOSTS);
  sendCommand(world, "b", { op: "resolve", keep: "b", damaged: false });
  runTo(world, 15_000);
  assertServes(t, world, "b");
  t.end();
});

await t.test("a halted host that restarted waits for its peer, to compare copies", (t) => {
  const world = haltedPair(t);
  at(world, 2_000, () => {
    crash(world, "a");
    restart(world, "b");
  });
  runTo(world, 4_000);
  for (const damaged of [false, true]) {
    sendCommand(world, "b", { op: "resolve", keep: "b", damaged });
    const answer = damaged ? "resolve accepted" : "resolve refused";
    t.same(commandResultsOf(world, "b").slice(-1), [answer]);
  }
  runTo(world, 6_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true, right: "sole" }, "b serves");
  t.end();
});

await t.test("a guest that traps only on the standby is a mismatch", (t) => {
  for (const mismatch of ["keep-active", "stop"] as const) {
    const world = pairInLockstep({ release: "received", mismatch });
    const last = world.hosts.a.core.peek().lastEntry;
    world.trapsIn = (host, entry) => host === "b" && entry > last;
    at(world, 1_500, () => input(world));
    runTo(world, 1_510);
    world.trapsIn = () => false;
    t.same(alertCodesOf(world, 1_500), ["machines-differ"], "although no other entry follows");
    if (mismatch === "stop") {
      assertHalted(t, world, HOSTS);
      sendCommand(world, "b", { op: "resolve", keep: "b", damaged: false });
    }
    runTo(world, 6_000);
    // Its memory is useless, so keeping that host keeps only its disk.
    const isBooted = mismatch === "stop";
    const alerts = ["machines-differ", ...(isBooted ? ["boot-after-mismatch"] : [])];
    t.same(alertCodesOf(world, 1_500), alerts);
    assertServes(t, world, isBooted ? "b" : "a");
  }
  t.end();
});

await t.test("a trap on the standby is reported again after the session is lost", (t) => {
  const world = pairInLockstep(STOP);
  const last = world.hosts.a.core.peek().lastEntry;
  world.trapsIn = (host, entry) => host === "b" && entry > last;
  world.onSend = (frame) => (frame.body.kind === "trapped" ? null : frame);
  at(world, 1_500, () => input(world));
  at(world, 1_510, () => {
    t.same(alertCodesOf(world, 1_500), [], "the active host does not know");
    world.onSend = (frame) => frame;
    closeLink(world, "alink0");
  });
  runTo(world, 1_600);
  t.same(alertCodesOf(world, 1_500), ["machines-differ"]);
  assertHalted(t, world, HOSTS);
  t.end();
});

await t.test("a guest that traps on both hosts is not a mismatch", (t) => {
  for (const slow of HOSTS) {
    const world = pairInLockstep(STOP);
    const last = world.hosts.a.core.peek().lastEntry;
    world.trapsIn = (_, entry) => entry > last;
    world.runTime = (host) => (host === slow ? 5 : 0.1);
    at(world, 1_500, () => input(world));
    runTo(world, 1_520);
    t.same(alertCodesOf(world, 1_500), ["guest-trapped"], `${slow} comes later`);
  }
  t.end();
});

await t.test("a write that differs on the standby's machine halts both", (t) => {
  const world = pairInLockstep(STOP);
  const answers = watchReplies(world);
  world.onSend = (frame, from) => {
    const { body } = frame;
    if (from !== "b" || body.kind !== "wrote") return frame;
    const sums = body.sums.map(([number, sum]) => [number, sum ^ 1] as const);
    return { ...frame, body: { ...body, sums } };
  };
  for (const when of [1_500, 1_505]) at(world, when, () => input(world));
  runTo(world, 1_700);
  assertHalted(t, world, HOSTS);
  t.equal(answers.a, 0, "nothing is released");
  world.onSend = (frame) => frame;
  sendCommand(world, "a", { op: "resolve", keep: "a", damaged: false });
  runTo(world, 5_000);
  assertServes(t, world, "a");
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a command that gets no grant tells the operator to retry", (t) => {
  const world = haltedPair(t);
  cutService(world);
  sendCommand(world, "a", { op: "resolve", keep: "b", damaged: false });
  runTo(world, 6_000);
  assertHalted(t, world, HOSTS);
  t.same(commandResultsOf(world, "a"), ["level accepted", "level done", ...RESOLVE_REFUSED]);
  healService(world);
  runTo(world, 8_000);
  sendCommand(world, "a", { op: "resolve", keep: "b", damaged: false });
  runTo(world, 12_000);
  assertServes(t, world, "b");
  t.end();
});

await t.test("without a quorum service only the elected host can be kept", (t) => {
  const world = pairInLockstep(STOP);
  cutService(world);
  runTo(world, 5_000);
  divergeStandby(world);
  at(world, 5_000, () => input(world));
  runTo(world, 5_010);
  world.sumOf = (_, entry) => entry;
  assertHalted(t, world, HOSTS);
  for (const told of HOSTS) {
    sendCommand(world, told, { op: "resolve", keep: "b", damaged: false });
    t.same(commandResultsOf(world, told).slice(-1), ["resolve refused"], `${told} refuses`);
  }
  sendCommand(world, "b", { op: "resolve", keep: "a", damaged: false });
  runTo(world, 9_000);
  t.match(
    statusOf(world, "a"),
    { derived: "pre-elected", running: true, acceptsInput: true },
    "a serves",
  );
  t.end();
});
