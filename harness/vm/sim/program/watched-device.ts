/** Shows the invariants what a simulated program does with its volume and its clients. */
import type { NbdDevice } from "../../../../node/block/nbd-server.ts";
import type { MirroredVolume } from "../../../../node/native/volume.ts";

/** Follows one boot. Offsets and lengths are whole sectors. */
export interface ProgramWatch {
  /** Returns the function to call with the read's result. */
  reading(offset: number, length: number): (bytes: Uint8Array) => void;
  /** Returns the function to call once the write is done. */
  writing(offset: number, bytes: Uint8Array): () => void;
  /** The program has been told that its flushes up to this number are durable. */
  flushed(epoch: number): void;
  /** A reply has passed the lease gate. */
  replied(): void;
  /** Its host leaves it unfrozen after a step. */
  allowedToRun(): void;
  /** Returns the function to call once the flush is done. */
  flushing?(): () => void;
  /** It has read this from its volume at its start, and has written nothing yet. */
  recovered?(image: Uint8Array): void;
  /** Whether the run makes it refuse the data of its site. */
  isDataRefused?(): boolean;
}

const ignore = (): void => undefined;

export const UNWATCHED_PROGRAM: ProgramWatch = {
  reading: () => ignore,
  writing: () => ignore,
  flushed: ignore,
  replied: ignore,
  allowedToRun: ignore,
};

/** @param later delays each completion, as the kernel and the NBD connection do */
export function watchedDevice(
  volume: MirroredVolume,
  watch: ProgramWatch,
  later: (act: () => void) => void,
): NbdDevice {
  return {
    size: volume.size,
    read(offset, length, done) {
      const check = watch.reading(offset, length);
      volume.read(offset, length, (bytes) => {
        check(bytes);
        later(() => done(bytes));
      });
    },
    write(offset, bytes, done) {
      const written = watch.writing(offset, bytes);
      volume.write(offset, bytes, () => {
        written();
        later(done);
      });
    },
    flush(done) {
      const epoch = volume.flushes + 1;
      const acknowledge = watch.flushing?.();
      volume.flush(() => {
        acknowledge?.();
        // A flush that the host never took acknowledges those that it has.
        watch.flushed(Math.min(epoch, volume.flushes));
        later(done);
      });
    },
  };
}
