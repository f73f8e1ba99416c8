import type { Duplex } from "node:stream";

/** Splits a stream into records, each of which follows its length in 4 bytes. */
export function readRecords(socket: Duplex, take: (records: readonly Buffer[]) => void): void {
  let rest: Buffer = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    const records: Buffer[] = [];
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    while (rest.length >= 4 && rest.length >= 4 + rest.readUInt32BE()) {
      const end = 4 + rest.readUInt32BE();
      records.push(rest.subarray(4, end));
      rest = rest.subarray(end);
    }
    take(records);
  });
}
