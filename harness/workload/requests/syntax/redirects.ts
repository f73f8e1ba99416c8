/**
 * Interprets the redirects with which an HTML form replies to a write. A form acknowledges a write
 * with a redirect, and refuses one with a redirect too: to the login page, or back to the form.
 * Before any fault, the proof learns where stored writes lead, and where those without a login do.
 */
import type { HttpReply } from "../../clients/http.ts";

const LOGIN_PAGE = /(?<![a-z])(?:log[-_]?[io]n|sign[-_]?in|sso|oauth2?|authorize)(?![a-z])/i;

export function isLoginPage(location: string): boolean {
  return LOGIN_PAGE.test(pageOf(location));
}

/** A location without its query, fragment and `;jsessionid`. */
export function pageOf(location: string): string {
  return location.split(/[?#;]/)[0] ?? "";
}

/** Where the reply sends a browser after a form. Undefined for any other reply. */
export function formTargetOf(reply: HttpReply | null): string | undefined {
  return reply?.status === 302 || reply?.status === 303 ? reply.headers.location : undefined;
}

const wordsOf = (location: string): readonly string[] => location.split(/([/?&=#])/);

/**
 * Returns a test for locations like these. A word may vary if it differs among them, or is a
 * number in a path, such as a date or a page.
 */
export function locationsLike(stored: readonly string[]): (location: string) => boolean {
  const samples = stored.map(wordsOf);
  return (location) => {
    const words = wordsOf(location);
    const alike = samples.filter(({ length }) => length === words.length);
    const fits = (word: string, index: number): boolean => {
      const seen = new Set(alike.map((sample) => sample[index] ?? ""));
      const isNumber = (text: string): boolean => /^\d+$/.test(text) && words[index - 1] === "/";
      return seen.has(word) || seen.size > 1 || [word, ...seen].every(isNumber);
    };
    return alike.length > 0 && words.every(fits);
  };
}
