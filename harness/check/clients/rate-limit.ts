/** Recognizes an application's rate limit. Unlike a start-up, it does not end with waiting. */

export const TOO_MANY_REQUESTS = 429;
export const RATE_LIMIT_ADVICE = "The application limits its rate: raise that limit for the test";

/** The error of a failed HTTP request begins with its status. */
export function isRateLimited(ending: { readonly kind: string; readonly error?: string }): boolean {
  return ending.error?.startsWith(`status ${TOO_MANY_REQUESTS}`) === true;
}
