/**
 * Collects the frames that one event loop turn sends between a host and a switch (the process that
 * forwards clients to it), to encode them as one message. Both ends wrap their `Link` in a sender.
 */
import type { LanCodec } from "../../../wire/series.ts";
import type { Link } from "./link.ts";

export type LanSender<Frame> = ReturnType<typeof createLanSender<Frame>>;

export function createLanSender<Frame>(link: Link, codec: LanCodec<Frame>) {
  let frames: Frame[] = [];
  let isFlushDue = false;

  function flush(): void {
    isFlushDue = false;
    if (frames.length === 0) return;
    const due = frames;
    frames = [];
    for (const message of codec.encode(due)) link.send(message);
    link.flush();
  }

  return {
    /** Buffered until `flush` or the end of the event loop turn. */
    send(frame: Frame): void {
      frames.push(frame);
      if (!isFlushDue) process.nextTick(flush);
      isFlushDue = true;
    },
    /** Buffered until the next `send` or `flush`, which saves the receiver a wake-up. */
    sendLater(frame: Frame): void {
      frames.push(frame);
    },
    flush,
  };
}
