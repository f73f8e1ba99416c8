/** Holds replies until the end of an entry, so that its commits share one flush. */
import { send } from "../abi";
import { cString } from "./bytes";
import { completeSync } from "./volume";

const CAPACITY: u32 = 32_768;
/** Each reply follows its session's number and its length. */
const HEAD: u32 = 8;
const REPLIES = memory.data(CAPACITY, 4);
const USED = memory.data(4, 4);

export function queueReply(session: u32, source: usize, length: u32): void {
  if (load<u32>(USED) + HEAD + length > CAPACITY) sendReplies();
  if (HEAD + length > CAPACITY) return send(session, source, length);
  const at = REPLIES + load<u32>(USED);
  store<u32>(at, session);
  store<u32>(at, length, 4);
  memory.copy(at + HEAD, source, length);
  store<u32>(USED, load<u32>(USED) + HEAD + length);
}

export function queueText(session: u32, text: string): void {
  queueReply(session, cString(text), text.length);
}

export function sendReplies(): void {
  completeSync();
  const end = REPLIES + load<u32>(USED);
  for (let at = REPLIES; at < end; at += HEAD + load<u32>(at, 4)) {
    send(load<u32>(at), at + HEAD, load<u32>(at, 4));
  }
  store<u32>(USED, 0);
}
