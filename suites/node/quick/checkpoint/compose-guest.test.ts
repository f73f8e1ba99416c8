/** The parts of a checkpointed VM that compose guests need: ports, calls outside, and a clean stop. */
import t from "tap";
import type { GuestRole } from "../../../../node/checkpoint/checkpoint-client.ts";
import { openedStream } from "../../../../node/checkpoint/client-stream.ts";
import { sessionOf } from "../../../../node/core/switch/home.ts";
import {
  encodePacket,
  GUEST_IP,
  PROTOCOL,
  parsePacket,
} from "../../../../node/qemu/network/frames.ts";
import { receiveFrame } from "../../../../node/qemu/network/station.ts";
import { Tcp } from "../../../../node/qemu/network/tcp.ts";
import { untilSafeToStop } from "../../../../node/qemu/stop-requests.ts";

await t.test("a session's number chooses the guest's port", async (t) => {
  const sessions = [-1, sessionOf(1, 9), sessionOf(2, 10), sessionOf(1, 11)];
  const ports: number[] = [];
  new Tcp({
    guestPort: 5_432,
    otherPorts: [80, 443],
    streams: () => new Map(sessions.map((session) => [session, openedStream()])),
    transmit: ({ destinationPort }) => ports.push(destinationPort),
  }).transmit();
  t.same(ports, [5_432, 5_432, 80, 443]);
});

function call(protocol: number, address: number[], hex: string): string[] {
  const seen: string[] = [];
  const body = Buffer.from(hex, "hex");
  receiveFrame(
    encodePacket({ protocol, source: GUEST_IP, destination: Buffer.from(address), body }),
    (reply) => seen.push(parsePacket(reply)?.body.toString("hex") ?? ""),
    (target) => seen.push(target),
  );
  return seen;
}

await t.test("a call to the outside is refused and named", async (t) => {
  const question = "0161017a0000010001";
  const query = `10000035001d0000beef01000001000000000000${question}`;
  t.same(call(PROTOCOL.udp, [10, 0, 2, 2], query), [
    `00351000001d0000beef81830001000000000000${question}`,
    "a.z",
  ]);
  t.same(call(PROTOCOL.udp, [10, 0, 2, 2], query.slice(0, -4)), [], "half a query");
  t.match(call(PROTOCOL.tcp, [192, 0, 2, 1], "1000001900000000"), [/^0303/, "192.0.2.1:25"]);
  t.same(call(PROTOCOL.udp, [224, 0, 0, 251], "14e914e900080000"), [], "multicast");
});

await t.test("a host that stops shuts the guest down, unless its standby stays", async (t) => {
  const roleAtStop = async (first: GuestRole, doesPeerStay: boolean): Promise<GuestRole> => {
    let role = first;
    const shutDown = (): void => {
      role = "none";
    };
    await untilSafeToStop({ role: () => role, shutDown }, doesPeerStay);
    return role;
  };
  t.equal(await roleAtStop("protected", true), "protected");
  t.equal(await roleAtStop("standby", true), "standby");
  t.equal(await roleAtStop("unprotected", true), "none");
  t.equal(await roleAtStop("protected", false), "none");
});
