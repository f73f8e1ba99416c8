/** Recognises a reply that an application has given before, such as its own "no such id". */
import type { HttpReply } from "../../clients/http.ts";

export type Sample = Pick<HttpReply, "status" | "body">;
type IsLike = (reply: Sample) => boolean;

/** The words of a body and the text between them, without ids, times and request numbers. */
function wordsOf(body: string): readonly string[] {
  return body.replace(/[\da-f-]{8,}|\d+/gi, "0").split(/([^\w-]+)/);
}

/** A word in which the two samples differ, such as a request's random name, may be any word. */
export function likenessOf(sample: Sample, other: Sample = sample): IsLike {
  const words = wordsOf(sample.body);
  const others = wordsOf(other.body);
  const isComparable = other.status === sample.status && others.length === words.length;
  const isFree = (index: number): boolean => isComparable && others[index] !== words[index];
  return ({ status, body }) => {
    const found = wordsOf(body);
    const isSame = (word: string, index: number): boolean => isFree(index) || word === words[index];
    return status === sample.status && found.length === words.length && found.every(isSame);
  };
}
