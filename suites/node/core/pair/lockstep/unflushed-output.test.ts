/** A standby runs ahead of its disk. After a takeover, its replies still wait for their writes. */
import t from "tap";
import { ask, written } from "../../support/courses.ts";
import { close, input, kill, lackedBy, stand } from "../../support/world.ts";
import { tell } from "../../support/world-effects.ts";
import { after, at, createWorld, runTo, WAYS } from "../../support/world-state.ts";

const REQUESTS = 8;

await t.test("a takeover releases no reply before its write is durable", async (t) => {
  const world = written(createWorld());
  const { b } = world.hosts;
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  runTo(world, 1_500);
  // The guest's reply at position n acknowledges its write n.
  const delivered = (b.guest?.writes.length ?? 0) + 1;
  const isDurable = (write: number): boolean =>
    lackedBy(world, "b", new Map([[world.lbaOf(write), [1, write]]])).length === 0;
  const replies = new Map<number, boolean>();
  let wasBehind = false;
  world.onSwitchFrame = (sent, from) => {
    if (from !== "b") return;
    if (sent.kind === "data" && !replies.has(sent.position)) {
      replies.set(sent.position, isDurable(sent.position));
    }
    if (sent.kind !== "announce") return;
    wasBehind ||= !isDurable(delivered + REQUESTS - 1);
    const { vm, vmBoot, term } = sent.announcement;
    const sessions = [{ session: 1, delivered, freed: world.inputAt, received: world.inputAt }];
    const frame = { kind: "positions", vm, vmBoot, term, home: 1, route: 2, sessions } as const;
    after(world, 0.1, () =>
      tell(world, b, { kind: "switch-frame", switch: "s1", conn: b.switchConn, frame }),
    );
  };
  world.commitTime = (host) => (host === "b" ? 40 : 0.5);
  for (let nth = 0; nth < REQUESTS; nth += 1) at(world, 1_500 + 2 * nth, () => input(world));
  at(world, 1_520, () => {
    kill(world, "a");
    for (const way of WAYS) close(world, way, "b");
  });
  runTo(world, 3_000);
  t.match(stand(world, "b"), { running: true, right: "sole" });
  t.ok(wasBehind, "the disk was behind at the takeover");
  t.same([...replies.values()], new Array(REQUESTS).fill(true));
});
