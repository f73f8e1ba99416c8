/**
 * The cookie jar of one login session of a `.http` request file. The cookie library is loaded only
 * when a reply sets a cookie, since most runs have none.
 */
import type { Cookie, CookieJar } from "tough-cookie";

export class Cookies {
  #jar: CookieJar | undefined;

  /** The value of the header `Cookie`. Empty if no cookie applies. */
  headerFor(site: URL): string {
    return this.#jar?.getCookieStringSync(site.href) ?? "";
  }

  /**
   * @param lines the headers `Set-Cookie` of a reply
   * @returns the cookies that they set
   */
  async store(lines: readonly string[], site: URL): Promise<readonly Cookie[]> {
    if (lines.length === 0) return [];
    const library = await import("tough-cookie");
    this.#jar ??= new library.CookieJar();
    const cookies = lines.flatMap((line) => library.Cookie.parse(line) ?? []);
    for (const cookie of cookies) {
      // An application names its public domain, which a service's name never matches.
      if (cookie.domain === site.hostname || !library.domainMatch(site.hostname, cookie.domain))
        cookie.domain = null;
      this.#jar.setCookieSync(cookie, site.href, { ignoreError: true });
    }
    return cookies;
  }

  copy(): Cookies {
    const copy = new Cookies();
    copy.#jar = this.#jar?.cloneSync();
    return copy;
  }

  /** For each cookie, a copy in which only that one has this value. */
  copiesWithOneSetTo(value: string): readonly Cookies[] {
    const count = this.#jar?.serializeSync().cookies.length ?? 0;
    return Array.from({ length: count }, (_, index) => {
      const copy = this.copy();
      // The store is in memory, so it calls back at once, with its own objects.
      copy.#jar?.store.getAllCookies((_error, cookies) => {
        const cookie = cookies?.[index];
        if (cookie !== undefined) cookie.value = value;
      });
      return copy;
    });
  }

  /** The names and values, as a text that changes whenever one of them does. */
  summary(): string {
    const cookies = this.#jar?.serializeSync().cookies ?? [];
    return JSON.stringify(cookies.map(({ key, value }) => [key, value]));
  }
}
