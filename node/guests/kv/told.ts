/**
 * Long texts whose length must be sent first. Each is generated twice: once to measure it, and once
 * to write it.
 */
import { header } from "./layout";
import { beginTextReply, makeRoom, putBytes, putInteger, putText } from "./reply";
import { integerBytes, writeInteger } from "./text";

/**
 * The longest text, which is the list of all sessions. An early flush in the middle could change
 * its contents.
 */
const TOLD_BYTES_MAX: u32 = 0x20000;

export function beginMeasuring(): void {
  makeRoom(TOLD_BYTES_MAX);
  header().isMeasuring = 1;
  header().textBytes = 0;
}

/** Ends the measuring. The same text must now be generated again. */
export function putMeasured(): void {
  header().isMeasuring = 0;
  beginTextReply(header().textBytes);
}

export function addText(text: string): void {
  if (header().isMeasuring) header().textBytes += text.length;
  else putText(text);
}

export function addBytes(from: usize, bytes: u32): void {
  if (header().isMeasuring) header().textBytes += bytes;
  else putBytes(from, bytes);
}

export function addNumber(value: i64): void {
  if (header().isMeasuring) header().textBytes += integerBytes(writeInteger(value));
  else putInteger(value);
}
