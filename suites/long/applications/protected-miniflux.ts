/** Protects the database in Miniflux's compose file, and writes through Miniflux's API. */
import type { Test } from "tap";
import { eventually, withProtected, writeThrough } from "../../support/protected-stack.ts";

const headers = { authorization: `Basic ${btoa("reader:morning-news")}` };

async function categories(request: RequestInit): Promise<string> {
  const signal = AbortSignal.timeout(10_000);
  const reply = await fetch("http://127.0.0.1:8080/v1/categories", { headers, signal, ...request });
  const text = await reply.text();
  if (!reply.ok) throw new Error(text);
  return text;
}

export function protectsMiniflux(t: Test, folder: string): Promise<void> {
  return withProtected(t, folder, async (stack) => {
    await stack.up();
    const active = await stack.redundant();
    const rows = await writeThrough(
      (row) => categories({ method: "POST", body: JSON.stringify({ title: String(row) }) }),
      () => stack.compose(`kill host-${active}`),
    );
    const listed = await eventually(() => categories({}));
    t.same(
      rows.filter((row) => !listed.includes(`"${row}"`)),
      [],
      `none of ${rows.length} categories is lost`,
    );
  });
}
