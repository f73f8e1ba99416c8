/**
 * A simulated client detects an unsolicited reply, as a TCP client does. The fake server replies OK
 * to each command, and twice to the second.
 */

import t from "tap";
import { startParts } from "../../../harness/systems/pair/sim/start-sim.ts";
import { SimConnection } from "../../../harness/vm/sim/sim-connection.ts";
import type { ClientSocketEvents } from "../../../harness/vm/sim/sim-switch.ts";
import type { Answer } from "../../../harness/workload/clients/connection.ts";
import { BASE_SPEC } from "../../support/spec.ts";

const OK = Buffer.from("+OK\r\n");

await t.test("an unsolicited reply fails the next command", async (t) => {
  const { world, rig } = startParts(BASE_SPEC, { scenario: "connection", runDir: null });
  let served = 0;
  const connect = (_vm: string, events: ClientSocketEvents) => {
    world.clock.after(10, () => events.opened());
    const write = (): void => {
      served += 1;
      const answer = served === 2 ? Buffer.concat([OK, OK]) : OK;
      world.clock.after(10, () => events.data(answer));
    };
    return { write, destroy: () => undefined };
  };
  const connection = new SimConnection(world, { connect });
  const answers: string[] = [];
  const tell = (answer: Answer): void => {
    answers.push(answer.kind === "lost" ? answer.error : answer.reply.kind);
  };
  for (const count of [1, 2, 3, 4]) {
    await rig.waitFor(() => connection.isOpen(), rig.now() + 100_000);
    connection.send(["SET", "k", "v"], tell);
    await rig.waitFor(() => answers.length === count, rig.now() + 100_000);
  }
  t.same(answers, ["simple", "simple", "BAD_REPLY: an answer to no command", "simple"]);
});
