/**
 * Lists the coverage points that a campaign, a run over many seeds, must reach. A coverage point
 * (`mark` in the code) is a rare branch of the protocol that counts how often it runs. All points
 * are required except those in `BEYOND_PLANS`, which gives the reason for each.
 */
import { HOST_MARKS, SWITCH_MARKS } from "../../../../node/core/marks.ts";

/**
 * Reasons why random plans cannot reach a coverage point. Many of these points are scripted in
 * suites/node/core/pair/unexpected-frames.test.ts.
 */
const ONE_CLUSTER = "the bed has one VM and one cluster, so no frame comes from another";
const OPERATOR =
  "plans use only the commands that move the VM, set its level or resolve a split brain";
const UNUSED_MEMORY = "plans corrupt only memory that the guest never uses, so machines stay equal";
const CORRUPTION =
  "a corrupt disk is found beside a good copy, before it boots or is a resync source";
const PAGES = "plans do not corrupt a disk's metadata";
const FEW_WRITES = "a plan's clients write to only a few extents";
const IN_ORDER = "frames arrive once and in order, so only a faulty peer sends this one";
const CLOSED = "the simulated network delivers nothing to a closed end";
const NO_WRITE_IN_FLIGHT =
  "no write is in flight at a handshake or handover, and a boot's first heartbeat comes earlier";
const STALLED = "a stalled disk is failed before a step times out";
const PLANS_TOO_SHORT = "a preferred quorum service must be up for 10 s, and plans end sooner";
const FOUND_AT_BOOT = "a boot finds corrupt blocks before the copies are compared";
const SNAPSHOTS =
  "plans restore no snapshot of a standalone host: that needs an operator's decision";
const CORRECT = "a correct pair never reaches this state";
const CHECKSUMMED = "frames carry a checksum, so a host stores what it was sent";
const ONE_ACTIVE_HOST = "only two active hosts could send different bytes for one position";
const STORES = "no quorum service of a plan loses its store";
const FEW_CLIENTS = "a plan's clients are few, and read all that they are sent";
const CLIENT_TIMEOUT =
  "a client waits 2 s before it closes a session, and by then lost bytes are retransmitted";
const EQUAL_SPEED = "a plan's machines are equally fast, and their stalls are brief";
const BRIEF = "a plan's links flap at most eight times, and never prevent a session for 2 s";
const NO_TRAP = "in a plan, a guest traps only where the peer can take over";

const IN_MEMORY = "the default guest never reads its disk: the profile `native` reaches this";

const BEYOND_PLANS: Readonly<Record<string, string>> = {
  "no-good-copy": IN_MEMORY,
  "read-from-peer": IN_MEMORY,
  "reattached-under-guest": IN_MEMORY,
  "resync-under-guest": IN_MEMORY,
  "answer-of-another-vm": ONE_CLUSTER,
  "reconnect-D1": ONE_CLUSTER,
  "switch-foreign-announcement": ONE_CLUSTER,
  "switch-unknown-vm": ONE_CLUSTER,
  "disarm-leave": OPERATOR,
  "discard-ignored": OPERATOR,
  "nothing-to-resolve": OPERATOR,
  "hold-outlived": OPERATOR,
  "part-from-leaver": OPERATOR,
  "maps-ignored": OPERATOR,
  "mapped-ignored": OPERATOR,
  "words-contradict": OPERATOR,
  "bad-block-at-source": CORRUPTION,
  "block-repaired": CORRUPTION,
  "trapped-alone": UNUSED_MEMORY,
  "peer-useless": BRIEF,
  "turn-yielded": NO_TRAP,
  "memory-not-usable": UNUSED_MEMORY,
  "standby-behind": EQUAL_SPEED,
  "both-pages-bad": PAGES,
  "intents-full": FEW_WRITES,
  "log-outgrew-copy": FEW_WRITES,
  "join-refused": IN_ORDER,
  "lockstep-ignored": IN_ORDER,
  "log-gap": IN_ORDER,
  "log-without-a-machine": IN_ORDER,
  "pass-ignored": IN_ORDER,
  "ready-ignored": IN_ORDER,
  "merged-ignored": IN_ORDER,
  "copy-ignored": IN_ORDER,
  "copied-unasked": IN_ORDER,
  "armed-ignored": IN_ORDER,
  "beat-ok-late": IN_ORDER,
  "cede-ignored": IN_ORDER,
  "ceded-ignored": IN_ORDER,
  "handover-ignored": IN_ORDER,
  "pair-ignored": IN_ORDER,
  "paired-ignored": IN_ORDER,
  "write-not-taken": IN_ORDER,
  "switch-gap": IN_ORDER,
  "switch-not-home": IN_ORDER,
  "frame-of-a-dead-connection": CLOSED,
  "switch-old-trunk": CLOSED,
  "boot-amid-writes": NO_WRITE_IN_FLIGHT,
  "handover-of-an-unseen-boot": NO_WRITE_IN_FLIGHT,
  "step-timeout-cede": STALLED,
  "step-timeout-pair": STALLED,
  "disarm-preferred-back": PLANS_TOO_SHORT,
  "silent-blocks": FOUND_AT_BOOT,
  "silent-divergence": FOUND_AT_BOOT,
  "reconnect-D9": SNAPSHOTS,
  "reconnect-D10": CORRECT,
  "reconnect-D17": CORRECT,
  "sums-differ": CHECKSUMMED,
  "switch-conflict": ONE_ACTIVE_HOST,
  "service-forgot": STORES,
  "fin-beyond-a-gap": CLIENT_TIMEOUT,
  "switch-client-stuck": FEW_CLIENTS,
  "switch-full": FEW_CLIENTS,
  "switch-rack-beyond": FEW_CLIENTS,
};

/** Reachable only in lockstep. */
const LOCKSTEP: ReadonlySet<string> = new Set([
  "compared-again",
  "lockstep-resumed",
  "logged-ignored",
  "machine-part-late",
  "machines-differ",
  "meeting-in-vain",
  "runner-without-memory",
  "standby-slow",
  "takeover-from-memory",
]);

/** The coverage points that a campaign of the profile `everything` reports if it misses them. */
export function listedMarks(level: number): readonly string[] {
  return [...HOST_MARKS, ...SWITCH_MARKS].filter(
    (mark) => !(mark in BEYOND_PLANS) && (level === 3 || !LOCKSTEP.has(mark)),
  );
}
