/** What the SQL clients share. */
import type { Row, SqlDialect, TransactionBody } from "../../workload/contract.ts";

/**
 * Runs `body` between `begin` and a commit. No statement follows one that failed, even if `body`
 * catches the error: MySQL would commit the rest, and PostgreSQL would report an empty commit.
 */
export async function transact<Result>(
  run: (statement: string) => Promise<readonly Row[]>,
  { begin, dialect }: { readonly begin: string; readonly dialect: SqlDialect },
  body: TransactionBody<Result>,
): Promise<Result> {
  let last = Promise.resolve(await run(begin));
  const query = (statement: string): Promise<readonly Row[]> => {
    last = last.then(() => run(statement));
    last.catch(() => undefined);
    return last;
  };
  const result = await body(query, dialect);
  await query("COMMIT");
  return result;
}
