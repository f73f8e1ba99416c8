/** The host's TCP against a model of an echo server, with lost frames, takeovers and bad frames. */
import t from "tap";
import { forkRandom, type Random } from "../../../../harness/workload/random/forked-random.ts";
import {
  type ClientStream,
  consume,
  openedStream,
} from "../../../../node/checkpoint/client-stream.ts";
import { UNREAD_BYTES_MAX } from "../../../../node/qemu/network/connection.ts";
import {
  encodePacket,
  encodeSegment,
  FLAG,
  GUEST_IP,
  HOST_IP,
  PROTOCOL,
  type Segment,
} from "../../../../node/qemu/network/frames.ts";
import { receiveFrame } from "../../../../node/qemu/network/station.ts";
import { Tcp, type TcpState } from "../../../../node/qemu/network/tcp.ts";

const PORT = 6_379;
/** The guest's sequence numbers wrap early in each connection. */
const ORIGIN = 2 ** 32 - 500;
const BUFFER_BYTES = 20_000;
const NONE = Buffer.alloc(0);

/** One connection of the guest. It echoes, and closes after the client. Positions count from the SYN. */
interface Echo {
  readonly origin: number;
  received: number;
  hasFin: boolean;
  acknowledged: number;
  window: number;
  unsent: Uint8Array;
}

const frameOf = (protocol: number, body: Buffer): Buffer =>
  encodePacket({ protocol, source: GUEST_IP, destination: HOST_IP, body });

class Link {
  readonly streams = new Map<number, ClientStream>();
  readonly replies = new Map<number, Uint8Array[]>();
  readonly ends: string[] = [];
  guest = new Map<number, Echo>();
  tcp = this.#connect();
  isReading = true;
  #saved = { tcp: this.tcp.save(), guest: new Map(this.guest) };
  readonly #copies: () => number;

  /** @param copies how often the next frame arrives */
  constructor(copies = (): number => 1) {
    this.#copies = copies;
  }

  exchange(): void {
    this.tcp.tick();
    this.tcp.transmit();
    for (const [port, echo] of this.guest) {
      const { acknowledged, unsent } = echo;
      const allowed = unsent.subarray(0, echo.window);
      // Without anything to send, this is a keep-alive.
      this.#reply(
        port,
        echo,
        Math.max(0, acknowledged - 1),
        acknowledged === 0 ? FLAG.syn : 0,
        NONE,
      );
      for (let at = 0; at < allowed.length; at += 1_400)
        this.#reply(port, echo, acknowledged + at, 0, allowed.subarray(at, at + 1_400));
      if (echo.hasFin && unsent.length === 0)
        this.#reply(port, echo, echo.received - 1, FLAG.fin, NONE);
    }
  }

  checkpoint(): void {
    for (const action of this.tcp.takeActions()) {
      const { kind, session } = action;
      const stream = this.streams.get(session);
      if (stream === undefined) continue;
      if (action.kind === "consumed") consume(stream, action.position);
      else if (action.kind === "data") this.replies.get(session)?.push(action.bytes);
      else this.ends.push(`${session} ${kind}`);
      if (kind === "closed" || kind === "reset") this.streams.delete(session);
    }
    for (const [session, stream] of this.isReading ? this.streams : [])
      stream.delivered = 1 + this.replyOf(session).length;
    this.#saved = { tcp: this.tcp.save(), guest: structuredClone(this.guest) };
  }

  takeOver(): void {
    this.guest = structuredClone(this.#saved.guest);
    this.tcp = this.#connect(JSON.parse(JSON.stringify(this.#saved.tcp)) as TcpState);
  }

  open(session: number, bytes: Uint8Array, isFinished = true): void {
    this.streams.set(session, { ...openedStream(bytes), isFinished });
    this.replies.set(session, []);
  }

  replyOf(session: number): Buffer {
    return Buffer.concat(this.replies.get(session) ?? []);
  }

  run(rounds: number): void {
    for (let round = 0; round < rounds; round += 1) {
      this.exchange();
      this.checkpoint();
    }
  }

  #connect(saved?: TcpState): Tcp {
    const transmit = (segment: Segment): void => {
      for (let left = this.#copies(); left > 0; left -= 1) this.#serve(segment);
    };
    return new Tcp({ guestPort: PORT, streams: () => this.streams, transmit }, saved);
  }

  #serve({ sourcePort, sequence, acknowledged, flags, window, data }: Segment): void {
    const echo = this.guest.get(sourcePort);
    if (flags & FLAG.reset) this.guest.delete(sourcePort);
    if (echo === undefined && flags === FLAG.syn)
      this.guest.set(sourcePort, {
        origin: sequence,
        received: 1,
        hasFin: false,
        acknowledged: 0,
        window,
        unsent: NONE,
      });
    if (echo === undefined || !(flags & FLAG.ack)) return;
    const position = (acknowledged - ORIGIN) >>> 0;
    echo.unsent = echo.unsent.subarray(position - Math.max(1, echo.acknowledged));
    echo.acknowledged = position;
    echo.window = window;
    const known = (echo.origin + echo.received - sequence) | 0;
    if (known < 0 || known > data.length) return;
    const fresh = data.subarray(known, known + BUFFER_BYTES - echo.unsent.length);
    echo.unsent = Buffer.concat([echo.unsent, fresh]);
    echo.hasFin ||= (flags & FLAG.fin) !== 0;
    echo.received += fresh.length + (flags & FLAG.fin);
  }

  #reply(port: number, echo: Echo, position: number, flags: number, data: Uint8Array): void {
    const body = encodeSegment({
      sourcePort: PORT,
      destinationPort: port,
      sequence: ORIGIN + position,
      acknowledged: echo.origin + echo.received,
      flags: flags | FLAG.ack,
      window: BUFFER_BYTES - echo.unsent.length,
      data,
    });
    const segment = receiveFrame(frameOf(PROTOCOL.tcp, body), () => undefined);
    for (let left = this.#copies(); left > 0 && segment !== null; left -= 1)
      this.tcp.receive(segment);
  }
}

const bytesOf = (random: Random, length: number): Buffer =>
  Buffer.alloc(length, Buffer.from(Array.from({ length: 251 }, () => random.below(256))));

await t.test("half-closed streams arrive whole through losses and takeovers", async (t) => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const random = forkRandom(seed, "link");
    const link = new Link(() => [0, 2][random.below(12)] ?? 1);
    const count = seed === 1 ? 300 : 3;
    const sent = Array.from({ length: count }, () =>
      bytesOf(random, random.below(210_000 / count)),
    );
    for (const [session, bytes] of sent.entries()) link.open(session, bytes);
    for (let round = 0; round < 2_000 && link.streams.size > 0; round += 1) {
      link.exchange();
      if (random.below(2) === 0) link.checkpoint();
      if (random.below(8) === 0) link.takeOver();
    }
    t.ok(
      sent.every((bytes, session) => bytes.equals(link.replyOf(session))),
      `seed ${seed}`,
    );
    t.same(
      link.ends.sort(),
      sent.flatMap((_, session) => [`${session} fin`, `${session} closed`]).sort(),
    );
    link.tcp.transmit();
    t.same(link.tcp.save().connections, []);
  }
});

await t.test("a client that does not read closes the window, and loses nothing", async (t) => {
  const link = new Link();
  const bytes = bytesOf(forkRandom(1, "large"), UNREAD_BYTES_MAX + 100_000);
  link.open(1, bytes);
  link.isReading = false;
  link.run(200);
  t.equal(1 + link.replyOf(1).length, UNREAD_BYTES_MAX);
  link.takeOver();
  link.isReading = true;
  link.run(30);
  t.ok(link.replyOf(1).equals(bytes));
});

await t.test("a reset passes in both directions, but only in sequence", async (t) => {
  const link = new Link();
  link.open(1, NONE, false);
  link.open(2, NONE, false);
  link.run(3);
  link.streams.delete(1);
  link.run(1);
  t.equal(link.guest.size, 1);
  const [destinationPort = 0] = link.guest.keys();
  const reset = {
    sourcePort: PORT,
    destinationPort,
    acknowledged: 0,
    flags: FLAG.reset,
    window: 0,
    data: NONE,
  };
  link.tcp.receive({ ...reset, sequence: ORIGIN + 9 });
  t.same(link.tcp.takeActions(), []);
  link.tcp.receive({ ...reset, sequence: ORIGIN + 1 });
  t.same(link.tcp.takeActions(), [{ kind: "reset", session: 2 }]);
});

await t.test("malformed frames and stray segments do not disturb a connection", async (t) => {
  const random = forkRandom(1, "frames");
  const link = new Link();
  const bytes = bytesOf(random, 100_000);
  link.open(1, bytes);
  link.run(3);
  const [destinationPort = 0] = link.guest.keys();
  let accepted = 0;
  for (let round = 0; round < 1_000; round += 1) {
    const data = bytesOf(random, random.below(400));
    const numbers = { sequence: random.below(2 ** 32), acknowledged: random.below(2 ** 32) };
    const stray = {
      sourcePort: PORT,
      destinationPort,
      ...numbers,
      flags: random.below(256),
      window: 0,
      data,
    };
    link.tcp.receive(stray);
    const frame = frameOf(PROTOCOL.tcp, encodeSegment(stray));
    const flipped = Buffer.from(frame);
    const at = 12 + random.below(frame.length - 12);
    flipped.writeUInt8(frame.readUInt8(at) ^ (1 << random.below(8)), at);
    const dhcp = frameOf(PROTOCOL.udp, Buffer.concat([Buffer.from([0, 68, 0, 67]), data]));
    for (const bad of [data, flipped, frame.subarray(0, at), dhcp, frameOf(PROTOCOL.tcp, data)])
      if (receiveFrame(bad, () => undefined) !== null) accepted += 1;
  }
  t.equal(accepted, 0);
  link.run(30);
  t.ok(link.replyOf(1).equals(bytes));
});
