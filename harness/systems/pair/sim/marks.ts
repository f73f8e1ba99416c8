/** Which rare branches a campaign must reach. */
import { HOST_MARKS, SWITCH_MARKS } from "../../../../node/core/marks.ts";

/**
 * Reasons why random plans cannot reach a coverage point. Many of these points are scripted in
 * suites/node/core/pair/unexpected-frames.test.ts.
 */
const STRANGERS = "the bed has one VM and one cluster, and nobody sends what is not his";
const OPERATOR =
  "of an operator's words a plan draws those that move or dial the VM, and the one that settles a split brain";
const SAME =
  "memory of a plan is broken only where no guest comes to, and equal machines stay equal";
const ROT =
  "a host whose disk rots reads it beside a good copy: it boots nobody and fills nobody before";
const PAGES = "the metadata of a disk does not rot";
const FEW_WRITES = "clients of a plan write to a few extents";
const IN_ORDER =
  "frames of a session come once and in their order: only a mistaken peer sends this one";
const CLOSED = "the simulated network delivers nothing to an end that is closed";
const GREETED =
  "hosts greet and hand over when no write is under way, and a boot beats before it is handed over";
const STALLED = "a disk that stalls is given up before a step is";
const STAYED = "a preferred service counts when it has stayed for 10 s; plans are over before";
const SILENT =
  "what a disk holds that nobody wrote is found by the boot from it, before copies are compared";
const IMAGES = "no image of a host that was alone is put back: what it is worth an operator says";
const CORRECT = "only what a correct pair never comes to leads here";
const WHOLE = "frames carry a checksum: what a host stores is what it was sent";
const ONE_RUNNER = "only two runners at once could say two things for one position";
const STORES = "no quorum service of a plan loses its store";
const CROWD = "clients of a plan are few, and take what they are sent";
const PATIENT =
  "a client of a plan waits 2 s for its answer before it ends a session: by then what was lost on the way is said again";
const ALIKE = "machines of a plan are equally fast, and one that stalls is back at once";
const BRIEF =
  "links of a plan open and close eight times at most, and no session is missed for 2 s";
const UNHURT = "no guest of a plan traps where its peer could not take over";

const BEYOND_PLANS: Readonly<Record<string, string>> = {
  "answer-of-another-vm": STRANGERS,
  "reconnect-D1": STRANGERS,
  "switch-foreign-announcement": STRANGERS,
  "switch-unknown-vm": STRANGERS,
  "disarm-leave": OPERATOR,
  "discard-ignored": OPERATOR,
  "nothing-to-resolve": OPERATOR,
  "hold-outlived": OPERATOR,
  "part-from-leaver": OPERATOR,
  "maps-ignored": OPERATOR,
  "mapped-ignored": OPERATOR,
  "words-contradict": OPERATOR,
  "bad-block-at-source": ROT,
  "block-repaired": ROT,
  "trapped-alone": SAME,
  "peer-useless": BRIEF,
  "turn-yielded": UNHURT,
  "memory-not-usable": SAME,
  "standby-behind": ALIKE,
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
  "boot-amid-writes": GREETED,
  "handover-of-an-unseen-boot": GREETED,
  "step-timeout-cede": STALLED,
  "step-timeout-pair": STALLED,
  "disarm-preferred-back": STAYED,
  "silent-blocks": SILENT,
  "silent-divergence": SILENT,
  "reconnect-D9": IMAGES,
  "reconnect-D10": CORRECT,
  "reconnect-D17": CORRECT,
  "sums-differ": WHOLE,
  "switch-conflict": ONE_RUNNER,
  "service-forgot": STORES,
  "fin-beyond-a-gap": PATIENT,
  "switch-client-stuck": CROWD,
  "switch-full": CROWD,
  "switch-rack-beyond": CROWD,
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

/** Marks that a campaign of the profile `everything` lists when it never reached them. */
export function listedMarks(level: number): readonly string[] {
  return [...HOST_MARKS, ...SWITCH_MARKS].filter(
    (mark) => !(mark in BEYOND_PLANS) && (level === 3 || !LOCKSTEP.has(mark)),
  );
}
