/**
 * When a session ends during another fault, its client still gets the right bytes and no state is
 * leaked.
 *
 * The tests script two hosts, `a` and `b`, with a real network switch, on a virtual clock in
 * milliseconds (support/switch-and-clients.ts). `a` normally runs the VM first.
 *
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep.
 * - A receipt reports what a client has read.
 */
import t from "tap";
import { crash, sendCommand } from "../../support/schedules.ts";
import {
  CLIENT_6,
  CLIENT_7,
  churnClients,
  OVERSIZED_REQUEST,
  STREAM,
  servingPair,
} from "../../support/switch-and-clients.ts";
import { statusOf } from "../../support/world.ts";
import { HOSTS, runTo } from "../../support/world-state.ts";

for (const isStuck of [false, true])
  await t.test(
    `a VM sends unprompted to a client that reads ${isStuck ? "nothing" : "all"}`,
    (t) => {
      // The guest sends on a timer every 50 ms, to a client whose socket is full. All other clients
      // are idle.
      // Regression: the switch saw constant traffic from `a`, so it sent it no heartbeats. `a`
      // considered the switch dead while the idle `b` still got heartbeats. The VM moved to `b`,
      // and back 350 ms later, for ever.
      const { world, lan } = servingPair(HOSTS);
      // The real switch is the only one.
      for (const name of HOSTS) world.reachedBySwitch.delete(name);
      lan.tickEvery(10);
      runTo(world, 500);
      sendCommand(world, "a", { op: "level", level: 3 });
      lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_7 });
      lan.clientSends(CLIENT_7, STREAM);
      runTo(world, 2_000);
      if (isStuck) lan.stuck.add(CLIENT_7);
      runTo(world, 12_000);
      const moves = world.notes.filter(
        ({ note }) => note.what === "lockstep" && note.state === "took",
      );
      const alerts = world.notes.filter(
        ({ note }) => note.what === "alert" && note.code === "lan-lost",
      );
      t.same(alerts.length, 0, "no link is lost");
      t.same(moves.length, 0, "the VM stays");
      t.end();
    },
  );

for (const slow of [0.1, 400])
  await t.test(
    `a client read its last reply as its host died; a batch takes the standby ${slow} ms`,
    (t) => {
      // 1. In lockstep, `b`'s machine is busy.
      // 2. Client 7 sends QUIT. `a`'s VM replies and closes. 7 has read everything, but has not
      //    closed yet.
      // 3. `a` dies within the 50 ms before it would log that receipt.
      // 4. `b` takes over. The switch reports what 7 has read, but `b` has not executed that entry
      //    and has sent 7 nothing.
      // 5. `b` executes it, and the switch drops the duplicate bytes.
      // 6. 7 closes, and the switch forgets it.
      const { world, lan } = servingPair(HOSTS);
      sendCommand(world, "a", { op: "level", level: 3 });
      runTo(world, 1_500);
      lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_6 });
      lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_7 });
      runTo(world, 1_600);
      world.runTime = (host) => (host === "b" && world.now < 1_700 ? slow : 0.1);
      lan.clientSends(CLIENT_6, "GET k");
      runTo(world, 1_602);
      lan.clientSends(CLIENT_7, "QUIT");
      runTo(world, 1_605);
      t.equal(lan.received.get(CLIENT_7), "+OK", "client 7 has its answer");
      crash(world, "a");
      lan.breakLink("a");
      runTo(world, 3_000);
      t.match(statusOf(world, "b"), { running: true, acceptsInput: true });
      lan.switchEvent({ kind: "client-fin", session: CLIENT_7 });
      lan.clientSends(CLIENT_6, "GET k");
      runTo(world, 10_000);
      t.same(lan.switchSessions(), [CLIENT_6], "the switch knows only client 6");
      t.same(lan.sessionsOn("b"), [CLIENT_6], "and so does the machine");
      t.end();
    },
  );

for (const others of [10, 1_100])
  await t.test(
    `the link to a switch breaks after a reply, and ${others} clients of the other site come and go`,
    (t) => {
      // 1. In lockstep, the standby's acknowledgement releases replies first, then acknowledgements
      //    of client bytes.
      // 2. Client 7 connects, sends and closes at once (`echo … | nc -N`). The machine was busy,
      //    and executes it all in one batch.
      // 3. The link from `a` to the switch breaks right after the reply, in that direction only.
      //    The switch reports that 7 has read everything, but the acknowledgements are lost.
      // 4. Clients of the other site come and go.
      // 5. The link is redialled, and the switch retransmits all of 7.
      // Regression: `a` had evicted 7 first, because its client had read everything, and so treated
      // it as new.
      const { world, lan } = servingPair(HOSTS);
      sendCommand(world, "a", { op: "level", level: 3 });
      runTo(world, 2_000);
      t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
      lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_6 });
      runTo(world, 2_010);
      world.runTime = () => 5;
      lan.clientSends(CLIENT_6, "GET k");
      runTo(world, 2_011);
      world.runTime = () => 0.1;
      lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_7 });
      lan.clientSends(CLIENT_7, "SET k 1");
      lan.switchEvent({ kind: "client-fin", session: CLIENT_7 });
      let isAnswered = false;
      lan.brokenFrom = (frame) => {
        const wasAnswered = isAnswered;
        isAnswered ||= frame.kind === "data" && frame.session === CLIENT_7 && frame.what === "fin";
        return wasAnswered;
      };
      runTo(world, 2_200);
      t.equal(lan.received.get(CLIENT_7), "+OK", "client 7 has its answer");
      t.same(lan.sessionsOn("a"), [CLIENT_6], "and is closed in the machine");
      churnClients(world, others, 50);
      runTo(world, 2_500);
      lan.breakLink("a");
      runTo(world, 2_505);
      lan.dial("a");
      runTo(world, 3_000);
      t.same(lan.executed.a, ["GET k", "SET k 1"], "executed once");
      t.same(lan.switchSessions(), [CLIENT_6]);
      t.end();
    },
  );

for (const others of [10, 1_100])
  await t.test(`a client is reset while ${others} others end within a round trip`, (t) => {
    // 1. In lockstep, the links between the hosts briefly take 40 ms.
    // 2. The VM replies to client 7 and resets it. Both outputs wait for the standby's
    //    acknowledgement.
    // 3. Meanwhile, clients of the other site come and go.
    // 4. The acknowledgement arrives.
    // Regression: the host had evicted 7 after 1,024 other sessions, with nothing sent yet, and no
    // longer knew its switch.
    const { world, lan } = servingPair(HOSTS);
    sendCommand(world, "a", { op: "level", level: 3 });
    runTo(world, 2_000);
    t.equal(world.hosts.a.core.peek().lockstep?.isOn, true);
    lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_7 });
    runTo(world, 2_010);
    // A link that holds everything back for 40 ms.
    world.delay = () => 40;
    lan.clientSends(CLIENT_7, OVERSIZED_REQUEST);
    runTo(world, 2_011);
    churnClients(world, others);
    runTo(world, 2_050);
    world.delay = () => 0.3;
    runTo(world, 10_000);
    lan.clientSends(CLIENT_7, "GET k");
    runTo(world, 12_000);
    t.same(lan.reset, [CLIENT_7], "client 7 is reset");
    t.end();
  });

for (const others of [10, 1_100])
  await t.test(
    `the acknowledgement of a close is lost, and ${others} clients of the other site come and go`,
    (t) => {
      // 1. Client 7 sends QUIT. The VM replies and closes, and the client reads it all and closes
      //    too.
      // 2. The acknowledgement of that close is lost with `a`'s link to the switch.
      // 3. Clients of the other site come and go, and the host evicts 7 after 1,024 of them.
      // 4. The link returns, and the switch retransmits the close.
      // Regression: the machine ignored it, and it was never acknowledged.
      const { world, lan } = servingPair();
      lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_7 });
      lan.clientSends(CLIENT_7, "QUIT");
      runTo(world, 500);
      t.equal(lan.received.get(CLIENT_7), "+OK");
      lan.switchEvent({ kind: "client-fin", session: CLIENT_7 });
      runTo(world, 500.35);
      lan.breakLink("a");
      runTo(world, 501);
      t.same(lan.sessionsOn("a"), [], "closed in the machine");
      churnClients(world, others);
      runTo(world, 600);
      for (let time = 700; time < 1_000; time += 100) {
        lan.dial("a");
        runTo(world, time);
      }
      t.same(lan.switchSessions(), [], "the switch keeps nothing of client 7");
      t.end();
    },
  );
