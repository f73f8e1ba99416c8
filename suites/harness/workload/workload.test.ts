/**
 * Tests the load generator against a fake guest: a key-value server that stalls, resets connections
 * and refuses commands. The load must record what the guest did, keep its schedule whatever the
 * guest does, and write a well-formed history (`brokenRules` lists any violations).
 *
 * The load consists of closed-loop clients and the probe, which measures downtime by writing a new
 * key in each fixed time slot. As in Jepsen, `info` marks an indeterminate operation.
 */
import t from "tap";
import { checkReplies } from "../../../harness/check/clients/replies.ts";
import { checkDurability } from "../../../harness/check/durability/durability.ts";
import { judgeLinearizability } from "../../../harness/check/linearizability/linearizability.ts";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import { createConnection } from "../../../harness/workload/clients/connection.ts";
import { startClosedLoop } from "../../../harness/workload/pacing/loops.ts";
import { PROBE_PERIOD_US } from "../../../harness/workload/probe/probe.ts";
import { awaitService } from "../../../harness/workload/readiness.ts";
import { realClock } from "../../../harness/workload/real-clock.ts";
import {
  at,
  bench,
  endpointOf,
  guestOf,
  probeOf,
  SPEC,
  seatAt,
  targetOf,
  workloadOf,
} from "./bench.ts";
import { brokenRules, endsIn, invokesIn } from "./kept-history.ts";

await t.test(
  "the probe writes a new key on each slot of its timetable and keeps it through a stall of the guest",
  async (t) => {
    const guest = await guestOf(t);
    const { history, recorder, now } = bench();
    const startedAt = now();
    const probe = probeOf(guest, recorder, now);
    await history.until("50 acks", () => endsIn(history.lines).length >= 50);
    guest.silence();
    const before = invokesIn(history.lines).length;
    await history.until("25 unanswered slots", () => recorder.inFlight() >= 25);
    const issued = invokesIn(history.lines).length - before;
    guest.wake();
    await history.until("the rest", () => endsIn(history.lines).length >= before + issued);
    probe.stop();
    await history.until("the last reply", () => recorder.inFlight() === 0);
    probe.close();
    await guest.close();
    const invokes = invokesIn(history.lines);
    t.same(
      invokes.map(({ key }) => key),
      invokes.map((_invoke, slot) => `p${slot}`),
      "a late slot is made up for",
    );
    t.ok(invokes.every(({ value, role }) => value?.length === 8 && role === "probe"));
    t.ok(
      invokes.every(({ at }, slot) => at - startedAt > slot * PROBE_PERIOD_US - 1_000),
      "never early",
    );
    t.ok(endsIn(history.lines).every(({ type }) => type === "ok"));
    t.equal(probe.live.size(), invokes.length);
    t.same(brokenRules(history.lines), []);
  },
);

await t.test(
  "a reset makes what is under way info, and without a connection a slot fails at once",
  async (t) => {
    const guest = await guestOf(t);
    const { history, recorder, now } = bench();
    const probe = probeOf(guest, recorder, now);
    await history.until("an ack", () => endsIn(history.lines).length > 0);
    guest.silence();
    await history.until("10 under way", () => recorder.inFlightWrites() >= 10);
    await guest.close();
    await history.until("failures", () => recorder.counts().fail >= 5);
    const back = await guestOf(t, guest.port);
    const failed = recorder.counts().fail;
    const known = recorder.counts().ok;
    await history.until("acks after the reset", () => recorder.counts().ok >= known + 10);
    probe.stop();
    await history.until("the last reply", () => recorder.inFlight() === 0);
    probe.close();
    await back.close();
    const operations = operationsOf(history.lines);
    const ends = endsIn(history.lines);
    t.ok(recorder.counts().info >= 10);
    t.ok(ends.every((end) => end.type !== "fail" || end.error === "NOT_CONNECTED"));
    const failedAfterUs = operations.flatMap(({ end, invokedAt }) =>
      end.kind === "fail" ? end.at - invokedAt : [],
    );
    // The scheduler can interrupt any one operation, so only most must fail within a millisecond.
    const prompt = failedAfterUs.filter((us) => us < 1_000);
    t.ok(prompt.length > failedAfterUs.length / 2, `failed after ${failedAfterUs.join(", ")} µs`);
    t.ok(Math.max(...failedAfterUs) < 2_000_000, "none waited for its timeout");
    t.ok(ends.every((end) => end.type !== "info" || /ECONNRESET|CLOSED/.test(end.error)));
    t.ok(failed >= 5);
    t.same(brokenRules(history.lines), []);
  },
);

await t.test(
  "an operation with no reply for 2 s is indeterminate, and its late reply is ignored",
  async (t) => {
    const guest = await guestOf(t);
    const { history, recorder, now } = bench();
    const client = startClosedLoop(realClock(now), seatAt(guest, recorder), {
      next: () => ({ f: "read", key: "k", value: null, role: "load" }),
      ended: () => 1_000,
    });
    await history.until("20 operations", () => recorder.counts().ok >= 20);
    guest.silence();
    await history.until("a timeout", () => recorder.counts().info >= 1);
    guest.wake();
    const known = recorder.counts().ok;
    await history.until("10 more", () => recorder.counts().ok >= known + 10);
    client.stop();
    await history.until("the last reply", () => recorder.inFlight() === 0);
    client.close();
    await guest.close();
    const timeouts = operationsOf(history.lines).filter(({ end }) => end.kind === "info");
    t.equal(timeouts.length, 1);
    const info = history.lines.find(({ type }) => type === "info");
    const late = (info?.type === "info" ? info.at : 0) - (timeouts[0]?.invokedAt ?? 0);
    // A busy machine delays the timer, but not by a second timeout.
    t.ok(late >= 2_000_000 && late < 4_000_000, `${late} µs`);
    t.same(brokenRules(history.lines), []);
  },
);

await t.test("an unsolicited reply fails the check of replies", async (t) => {
  const guest = await guestOf(t);
  const { history, recorder, now } = bench();
  const probe = probeOf(guest, recorder, now);
  await history.until("40 answers", () => recorder.counts().ok >= 40);
  t.equal(checkReplies(history.lines).verdict, "pass");
  guest.repeatOne();
  const known = recorder.counts().ok;
  await history.until("answers long after it", () => recorder.counts().ok >= known + 100);
  probe.stop();
  await history.until("the last reply", () => recorder.inFlight() === 0);
  probe.close();
  t.match(checkReplies(history.lines), { verdict: "fail", why: /an answer to no command/ });
  t.equal(recorder.counts().info, 1, "it is reported once");
  t.same(brokenRules(history.lines), []);
});

await t.test("clients come back after a reset under new process numbers", async (t) => {
  const guest = await guestOf(t);
  const { history, recorder, now } = bench();
  // Only the reset may leave an operation indeterminate, however slow the machine is.
  const spec = { ...SPEC, timeoutMs: 60_000 };
  const workload = await workloadOf(t, { spec, targets: at(guest), recorder, now });
  await history.until("200 operations", () => recorder.counts().ok >= 200);
  await workload.phase("fault");
  guest.silence();
  await history.until("all clients under way, and no answer on its way", () => {
    const load = operationsOf(history.lines).filter(({ role }) => role === "load");
    const isQuiet = now() - (load.at(-1)?.invokedAt ?? 0) >= 100_000;
    // They need not be the last eight: the guest may have served a later one first.
    return isQuiet && load.filter(({ end }) => end.kind === "info").length === 8;
  });
  guest.reset();
  guest.wake();
  const known = recorder.counts().ok;
  await history.until("200 more", () => recorder.counts().ok >= known + 200);
  await workload.finish(now() + 10_000_000);
  await guest.close();
  const load = operationsOf(history.lines).filter(({ role }) => role === "load");
  t.equal(load.filter(({ end }) => end.kind === "info").length, 8);
  t.equal(new Set(load.map(({ process }) => process)).size, 16);
  t.same(brokenRules(history.lines), []);
});

await t.test(
  "at the end every key that may be there is read, and refused reads are tried again",
  async (t) => {
    const guest = await guestOf(t);
    const { history, recorder, now } = bench();
    const workload = await workloadOf(t, { spec: SPEC, targets: at(guest), recorder, now });
    await history.until("2000 operations", () => recorder.counts().ok >= 2_000);
    guest.refuseKeys("o");
    const finished = workload.finish(now() + 10_000_000);
    await history.until("a refused read", () => {
      const last = history.lines.at(-1);
      return (
        last?.type === "fail" &&
        history.lines.some((line) => line.type === "phase" && line.phase === "final-reads")
      );
    });
    guest.refuseKeys("");
    await finished;
    await guest.close();
    const operations = operationsOf(history.lines);
    const from = history.lines.findIndex(
      (line) => line.type === "phase" && line.phase === "final-reads",
    );
    const firstFinal = invokesIn(history.lines.slice(from))[0]?.op ?? 0;
    const read = new Set(
      operations
        .filter(({ op, end }) => op >= firstFinal && end.kind === "ok")
        .map(({ key }) => key),
    );
    t.same(
      [...guest.keys.keys()].filter((key) => !read.has(key)),
      [],
    );
    t.ok(operations.every(({ op, role }) => op < firstFinal || role === "readback"));
    t.match(history.lines.at(-1), { type: "phase", phase: "end" });
    t.same(brokenRules(history.lines), []);
  },
);

await t.test("a final read without an answer ends with the deadline", async (t) => {
  const guest = await guestOf(t);
  const { history, recorder, now } = bench();
  const workload = await workloadOf(t, {
    spec: { ...SPEC, kind: "probe" },
    targets: at(guest),
    recorder,
    now,
  });
  await history.until("100 acks", () => recorder.counts().ok >= 100);
  guest.silence();
  const from = now();
  await workload.finish(from + 300_000);
  await guest.close();
  const took = now() - from;
  t.ok(took >= 300_000 && took < 2_000_000, `${took} µs, before the read would time out`);
  t.match(history.lines.at(-1), { type: "phase", phase: "end" });
  t.equal(endsIn(history.lines).length, invokesIn(history.lines).length);
  t.same(brokenRules(history.lines), []);
});

await t.test(
  "the probe's old keys are read back and deleted, in fault windows only when they are many",
  async (t) => {
    const guest = await guestOf(t);
    const { history, recorder, now } = bench();
    const workload = await workloadOf(t, {
      spec: { ...SPEC, kind: "probe" },
      targets: at(guest),
      recorder,
      now,
      liveMax: 400,
    });
    const sent = (): number => guest.commands.filter(([name]) => name === "SET").length;
    await history.until("600 slots", () => sent() >= 600);
    await history.until("at most 500 keys", () => guest.keys.size <= 500);
    await workload.phase("fault");
    await history.until("the last delete", () => recorder.inFlightWrites() === 0);
    const from = history.lines.length;
    await history.until("as many keys as may be", () => guest.keys.size >= 590);
    t.ok(invokesIn(history.lines.slice(from)).every(({ role }) => role === "probe"));
    const before = sent();
    await history.until("500 slots more", () => sent() >= before + 500);
    await history.until("at most 700 keys", () => guest.keys.size <= 700);
    await workload.phase("calm");
    await history.until("fewer keys", () => guest.keys.size <= 450);
    await workload.finish(now() + 10_000_000);
    await guest.close();
    const deleted = new Map<string, string | undefined>();
    const last = new Map<string, string>();
    for (const { key, f } of invokesIn(history.lines)) {
      if (f === "delete") deleted.set(key, last.get(key));
      last.set(key, f);
    }
    t.ok(deleted.size >= 250, `${deleted.size} deletes`);
    t.ok([...deleted.values()].every((before) => before === "read"));
    t.same(brokenRules(history.lines), []);
  },
);

await t.test("a guest that cannot be reached yet is asked until it answers", async (t) => {
  const gone = await guestOf(t);
  await gone.close();
  const places = [{ target: endpointOf(gone.port) }];
  const wait = (readyMs: number): Promise<void> =>
    awaitService(realClock(bench().now), places, { readyMs, isClosed: () => false });
  await t.rejects(wait(20), { code: "WORKLOAD_FAILED", message: /NOT_CONNECTED/ });
  const answered = wait(10_000);
  const refused = createConnection(targetOf(gone.port));
  const answer = await new Promise((resolve) => refused.send(["PING"], resolve));
  t.same(answer, { kind: "lost", error: "NOT_CONNECTED" });
  const guest = await guestOf(t, gone.port);
  await answered;
  refused.close();
  await guest.close();
  t.same(guest.commands[0], ["PING"]);
});

await t.test(
  "a guest that keeps what it acknowledged passes the checkers, one that forgets a key does not",
  async (t) => {
    for (const isForgetful of [false, true]) {
      const guest = await guestOf(t);
      const { history, recorder, now } = bench();
      const workload = await workloadOf(t, {
        spec: SPEC,
        targets: at(guest),
        recorder,
        now,
        liveMax: 200,
      });
      await history.until("3000 operations", () => recorder.counts().ok >= 3_000);
      await workload.phase("fault");
      guest.silence();
      await history.until("writes under way", () => recorder.inFlightWrites() >= 20);
      guest.reset();
      guest.wake();
      const known = recorder.counts().ok;
      await history.until("500 more", () => recorder.counts().ok >= known + 500);
      // The cleaner may have been about to delete the oldest keys when the guest stalled, so those
      // may be missing.
      const cleaned = new Set(
        invokesIn(history.lines).flatMap(({ f, key }) => (f === "delete" ? [key] : [])),
      );
      const isMissed = (key: string): boolean => key.startsWith("o") && !cleaned.has(key);
      const once = [...guest.keys.keys()].find(isMissed) ?? "";
      if (isForgetful) guest.keys.delete(once);
      await workload.finish(now() + 10_000_000);
      const { check, lost, acknowledged, checked } = checkDurability(
        operationsOf(history.lines),
        [],
      );
      t.equal(check.verdict, isForgetful ? "fail" : "pass", check.why);
      t.equal(lost.acknowledged, isForgetful ? 1 : 0);
      t.ok(checked > 0.65 * acknowledged, `${checked} of ${acknowledged} checked`);
      const linear = judgeLinearizability(operationsOf(history.lines)).check;
      t.equal(linear.verdict, isForgetful ? "fail" : "pass", linear.why);
    }
  },
);
