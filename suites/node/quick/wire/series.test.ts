/**
 * A series packs consecutive frames between a host and a switch into one message, if they differ
 * only in the fields of their client session. It must return its frames unchanged and in order, and
 * a damaged one is refused whole. A `rack` is a receive acknowledgement.
 */
import { setImmediate } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import fc from "fast-check";
import t from "tap";
import type { FromSwitch, ToSwitch } from "../../../../node/core/switch/frames.ts";
import { parsePoolEvents } from "../../../../node/io/pool/pool-links.ts";
import { createLanSender } from "../../../../node/io/shared/net/lan-sender.ts";
import type { Link } from "../../../../node/io/shared/net/link.ts";
import { seal } from "../../../../node/wire/envelope.ts";
import {
  FROM_SWITCH,
  type LanCodec,
  SERIES_BYTES_MAX,
  TO_SWITCH,
} from "../../../../node/wire/series.ts";
import { fromSwitch, toSwitch } from "./frames.ts";

const RUNS = { seed: 1, numRuns: 100 };
const vmBoot = { id: "1".repeat(32), n: 1 };
const gen = { id: "2".repeat(32), n: 2, kind: "joint", by: "a" } as const;
const place = { vm: "vm1", vmBoot, position: 1 };
const reply = (session: number, length = 5): ToSwitch & { readonly kind: "data" } => {
  const bytes = new Uint8Array(length).fill(session);
  return { kind: "data", ...place, gen, session, what: "data", bytes, intakeAtUs: session };
};
const request = (session: number): FromSwitch & { readonly kind: "client" } => {
  return { kind: "client", ...place, route: 7, session, what: "data", bytes: Uint8Array.of(1) };
};
const rack = (session: number): ToSwitch => ({ kind: "rack", ...place, session });

function carried<Frame>(codec: LanCodec<Frame>, frames: readonly Frame[]): readonly Frame[] {
  return codec.encode(frames).flatMap((message) => {
    const parsed = codec.parse(message);
    if (!parsed.ok) throw new Error(parsed.why);
    return parsed.value;
  });
}

/** Follows each frame with copies for other sessions. */
function withFollowers<Frame extends ToSwitch | FromSwitch>(frame: fc.Arbitrary<Frame>) {
  const group = fc.tuple(frame, fc.array(fc.maxSafeNat(), { maxLength: 3 }));
  return fc
    .array(group, { maxLength: 5 })
    .map((groups) =>
      groups.flatMap(([first, numbers]): Frame[] => [
        first,
        ...numbers.map((session) =>
          "session" in first ? { ...first, session, position: session % 1_000 } : first,
        ),
      ]),
    );
}

await t.test("frames arrive as if each had been sent alone", async (t) => {
  const check = <Frame>(codec: LanCodec<Frame>, lists: fc.Arbitrary<Frame[]>): void => {
    for (const frames of fc.sample(lists, RUNS)) {
      const alone = frames.flatMap((frame) => carried(codec, [frame]));
      if (!isDeepStrictEqual(carried(codec, frames), alone)) t.fail("differs", { frames });
    }
    t.pass(`${RUNS.numRuns} lists`);
  };
  check(TO_SWITCH, withFollowers(toSwitch));
  check(FROM_SWITCH, withFollowers(fromSwitch));
});

await t.test("a group commit takes one message for each kind", async (t) => {
  const sessions = Array.from({ length: 32 }, (_, index) => index);
  const frames = [...sessions.map(rack), ...sessions.map((session) => reply(session))];
  t.equal(TO_SWITCH.encode(frames).length, 2);
  t.equal(FROM_SWITCH.encode(sessions.map(request)).length, 1);
  t.strictSame(carried(TO_SWITCH, frames), frames);
});

await t.test("a difference in any shared field ends a series", async (t) => {
  const changes = [{ vm: "vm2" }, { vmBoot: { ...vmBoot, n: 2 } }];
  const fin = { what: "fin", bytes: new Uint8Array(0) } as const;
  for (const change of [...changes, fin, { gen: { ...gen, n: 3 } }]) {
    const frames = [reply(1), { ...reply(2), ...change }];
    t.strictSame(carried(TO_SWITCH, frames), frames);
  }
  for (const change of [...changes, fin, { route: 8 }]) {
    const frames = [request(1), { ...request(2), ...change }];
    t.strictSame(carried(FROM_SWITCH, frames), frames);
  }
  t.equal(TO_SWITCH.encode([reply(1), reply(2, SERIES_BYTES_MAX), reply(3)]).length, 3);
});

await t.test("a damaged series is refused", async (t) => {
  const series = (frames: readonly ToSwitch[]): Buffer =>
    Buffer.from(TO_SWITCH.encode(frames)[0] ?? []);
  const good = series([reply(1), reply(2)]);
  const record = good.length - 31;
  const changed = (at: number, byte: number): Buffer => Buffer.from(good).fill(byte, at, at + 1);
  const racks = series([rack(1), rack(2)]);
  const wrong = {
    "a changed bit": changed(record, 3),
    "no header": seal(Buffer.from(good.subarray(0, 6))),
    "a cut record": seal(Buffer.from(good.subarray(0, record + 10))),
    "cut bytes": seal(Buffer.from(good.subarray(0, -1))),
    "a first frame beyond the end": seal(changed(6, 0xff)),
    "an unsafe session": seal(changed(record + 7, 0xff)),
    "an unsafe position": seal(changed(record + 15, 0xff)),
    "a negative time": seal(changed(record + 23, 0xc0)),
    "bytes in a rack": seal(Buffer.concat([racks.subarray(0, -2), Buffer.of(1, 0, 9)])),
  };
  t.equal(TO_SWITCH.parse(good).ok, true);
  t.equal(FROM_SWITCH.parse(good).ok, false, "the other direction");
  for (const [why, bytes] of Object.entries(wrong)) t.equal(TO_SWITCH.parse(bytes).ok, false, why);
});

await t.test("a pool's host gets each frame of the series that a switch sends", async (t) => {
  const frames = [request(1), request(2)];
  const received: unknown[] = [];
  const nothing = (): void => undefined;
  const link: Link = {
    send: (message) =>
      void received.push(parsePoolEvents({ channel: "lan", peer: "s1" }, Buffer.from(message))),
    flush: nothing,
    ping: nothing,
    close: nothing,
  };
  const sender = createLanSender(link, FROM_SWITCH);
  for (const frame of frames) sender.send(frame);
  await setImmediate();
  const events = frames.map((frame) => ({ kind: "switch-frame", switch: "s1", frame }));
  t.strictSame(received, [{ ok: true, value: events }]);
});
