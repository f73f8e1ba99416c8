/**
 * Sends the requests of a user's `.http` file to one running application. The file has a write,
 * usually reads that find it, and setup requests such as a login. `Application` sends the setup
 * once, keeps the cookies and values that it returns, and logs in again when the login has expired.
 */
import { invariant } from "../../../../node/core/invariant.ts";
import type { HttpFailure, HttpReply, HttpSender } from "../../clients/http.ts";
import { perform } from "../commands/perform.ts";
import { nextId } from "../ids.ts";
import { SentTexts } from "../replies/sent-texts.ts";
import type { Sent } from "../syntax/conditions.ts";
import { unmatchedRules } from "../syntax/expectations.ts";
import type { Message } from "../syntax/fields.ts";
import type { RequestFile } from "../syntax/file.ts";
import { credentialsOf, isLogin, showsExpiredLogin } from "../syntax/login.ts";
import type { Line } from "../syntax/mistake.ts";
import { formTargetOf } from "../syntax/redirects.ts";
import { type Outgoing, type Read, type Request, renderMessage } from "../syntax/request.ts";
import { drawValues, type Part, type Reference, render, type Values } from "../syntax/variables.ts";
import { doubtAbout, objectionToReply } from "./acknowledgement.ts";
import { Cookies } from "./cookies.ts";
import { addToLog, type Exchange } from "./exchange.ts";
import { hideIssuedSecrets, hideTokensOfWrite } from "./issued-secrets.ts";
import { Ledger } from "./ledger.ts";
import { type Habits, type Lessons, noLessons } from "./lessons.ts";
import { invalidCopiesOf, type Session } from "./session.ts";
import { recording, type Sender, type SetupRecord } from "./setup-record.ts";
import { UserAgent, type Visit } from "./user-agent.ts";
import type { Submission, Write } from "./write.ts";

/** An application may lock an account that logs in too often. */
const LOGIN_EVERY_MS = 500;

export class Application {
  readonly file: RequestFile;
  /** An upper bound on the writes that it has stored. */
  writesSent = 0;
  /** The writes of the proof, the oldest first. */
  provenWrites: readonly Write[] = [];
  /** The time limit of a command in the setup, if it is above that of a request. */
  setupMs = 0;
  readonly lessons: Lessons;
  readonly sentTexts: SentTexts;
  readonly ledger: Ledger;
  /** The values that requests take from each other's exchanges. */
  readonly #references: readonly { readonly part: Reference; readonly user: Request | Read }[];
  readonly #agent: UserAgent;
  readonly #credentials: ReadonlySet<Part>;
  /** Every use of a request of the setup sends the same values, so that it logs in the same user. */
  readonly setupRecord: SetupRecord;
  readonly #earlier: SetupRecord | undefined;
  #session: Session;
  /** Those that a new login has replaced, in order. */
  readonly #replaced: Session[] = [];
  /** The requests of the setup that have succeeded. */
  readonly #done = new Set<Request>();
  /** Those that are sent again when the login has expired. */
  readonly #logins = new Set<Request>();
  /** A write has succeeded with a reply in which each path matched something. */
  #hasMatchedPaths = false;
  #running: Promise<Exchange | null> | null = null;
  #loggedInAt = Number.NEGATIVE_INFINITY;

  /** @param earlier the setup that another process has sent to this application */
  constructor(file: RequestFile, earlier?: SetupRecord) {
    this.file = file;
    this.#agent = new UserAgent(file);
    const sent = [...file.setup, ...file.writes, ...file.reads];
    this.#credentials = credentialsOf(file.setup, sent);
    this.#references = sent.flatMap((user) =>
      user.parts.flatMap((part) => ("pick" in part ? { part, user } : [])),
    );
    const drawn = [...drawValues(file.setup.flatMap(({ parts }) => parts))];
    const values = new Map(
      drawn.map(([part, value], index) => [part, earlier?.drawn[index] ?? value]),
    );
    const { id = nextId(), refusals = { statuses: [], pages: [] } } = earlier ?? {};
    this.setupRecord = { id, drawn: [...values.values()], replies: [], refusals };
    this.#earlier = earlier;
    this.lessons = earlier?.lessons ?? noLessons(file);
    this.sentTexts = new SentTexts(file.reads.length === 0 ? [] : file.writes);
    this.ledger = new Ledger(file);
    this.#session = { jar: new Cookies(), values };
  }

  habitsOf(read: Read): Habits {
    const habits = this.lessons.habits[this.file.reads.indexOf(read)];
    invariant(habits !== undefined, "a read belongs to the application's file");
    return habits;
  }

  /** How often it has logged in again. */
  get renewals(): number {
    return this.#replaced.length;
  }

  get hasLogin(): boolean {
    return this.#logins.size > 0;
  }

  get #isSetUp(): boolean {
    return this.#done.size === this.file.setup.length;
  }

  /** Sends what is left of the setup. Resolves to the exchange that failed, or else to null. */
  async setUp(via: HttpSender): Promise<Exchange | null> {
    return this.#isSetUp ? null : this.#alone(() => this.#sendSetup(via));
  }

  /** Sends the login again, if the setup has one. `renewals` shows whether that succeeded. */
  async renewLogin(via: HttpSender): Promise<void> {
    if (this.#isSetUp) await this.#alone(() => this.#sendLogin(via));
  }

  /** Sends the write once, whatever happens. */
  write(via: HttpSender, id: number): Promise<Exchange> {
    return this.submit(via, this.begin(id));
  }

  begin(id: number): Submission {
    const drawn = drawValues(this.file.writes.flatMap(({ parts }) => parts));
    return { id, drawn, picked: new Map(), done: 0, sent: 0, log: [] };
  }

  /**
   * Sends the write's remaining requests in order, until one fails. Resolves to the last exchange,
   * with the values that were picked from all.
   *
   * @param count stops after this many of the file's requests
   */
  async submit(
    via: HttpSender,
    submission: Submission,
    count = this.file.writes.length,
  ): Promise<Exchange> {
    const { id, drawn, picked, done: doneBefore } = submission;
    const { writes, write } = this.file;
    let missing: Line | undefined;
    this.writesSent += 1;
    for (;;) {
      const request = writes[submission.done] ?? write;
      const { sent } = submission;
      submission.sent = Math.max(sent, submission.done + 1);
      const values = new Map([...drawn, ...picked]);
      const exchange = await this.#inSession(via, request, { id, picked: values });
      addToLog(submission.log, exchange);
      for (const [part, value] of exchange.picked) picked.set(part, value);
      missing ??= exchange.missing;
      const failure = exchange.failure ?? this.#lackAfter(request, picked);
      if (failure?.kind === "fail") submission.sent = sent;
      if (failure === null) submission.done += 1;
      if (failure === null && submission.done < count) continue;
      this.#hasMatchedPaths ||= failure === null && missing === undefined;
      // A refusal does not undo the requests before it.
      const isPartial = failure !== null && submission.done > doneBefore;
      const ending = isPartial ? { ...failure, kind: "info" as const } : failure;
      return { ...exchange, picked, drawn, missing, failure: ending };
    }
  }

  /** A failure if the request's reply lacked a value that a later request of the write needs. */
  #lackAfter({ block }: Request, picked: Values): HttpFailure | null {
    const lack = this.#references.find(
      ({ part, user }) => part.source === block && !("by" in user) && !picked.has(part),
    );
    return lack === undefined ? null : { kind: "info", error: lacking(lack.part) };
  }

  /** Shows how the application replies to a write once its session has gone. */
  async writeWithoutCookies(via: HttpSender, id: number): Promise<Exchange> {
    const { writes, write } = this.file;
    const submission = this.begin(id);
    const start = writes.length > 1 ? await this.submit(via, submission, writes.length - 1) : null;
    if (start?.failure) return start;
    if (start === null) this.writesSent += 1;
    const values = new Map([...this.#session.values, ...submission.picked]);
    const last = await this.#exchange({ via, request: write, jar: new Cookies() }, id, values);
    return { ...last, picked: new Map([...submission.picked, ...last.picked]) };
  }

  /**
   * Sends a write with the login that a renewal has replaced. A refusal during an outage does not
   * show that it has ended: an application without its database may refuse every login.
   */
  async hasEndedLogin(via: HttpSender, renewal: number): Promise<boolean> {
    const last = (await this.writeIn(via, this.#replaced[renewal])).at(-1);
    return Boolean(last?.failure && last.reply && this.#isLikeRefusal(last.reply));
  }

  /** Copies of the session that lack a valid login. Empty if the setup has none. */
  invalidSessions(): readonly Session[] {
    const inUrls = [...this.file.writes, ...this.file.reads].flatMap(({ url }) => url);
    return invalidCopiesOf(this.#session, this.#credentials, inUrls);
  }

  /** Sends a write that is not read back, until a request fails. It never logs in again. */
  async writeIn(via: HttpSender, session = this.#session): Promise<readonly Exchange[]> {
    const { id, drawn } = this.begin(nextId());
    const values = new Map([...session.values, ...drawn]);
    const exchanges: Exchange[] = [];
    this.writesSent += 1;
    for (const request of this.file.writes) {
      const exchange = await this.#exchange({ via, request, jar: session.jar }, id, values);
      exchanges.push(exchange);
      for (const [part, value] of exchange.picked) values.set(part, value);
      if (exchange.failure !== null || this.#lackAfter(request, values) !== null) break;
    }
    return exchanges;
  }

  /** It never logs in again. */
  readIn(
    via: HttpSender,
    request: Request,
    write: Write,
    session = this.#session,
  ): Promise<Exchange> {
    const values = new Map([...session.values, ...write.picked]);
    return this.#exchange({ via, request, jar: session.jar }, write.id, values);
  }

  read(via: HttpSender, request: Request, write: Write): Promise<Exchange> {
    return this.#inSession(via, request, write);
  }

  /** Callers share the setup or login that is under way. */
  #alone(send: () => Promise<Exchange | null>): Promise<Exchange | null> {
    this.#running ??= send().finally(() => {
      this.#running = null;
      this.#loggedInAt = performance.now();
    });
    return this.#running;
  }

  async #sendSetup(via: HttpSender): Promise<Exchange | null> {
    const session = this.#session;
    for (const [index, request] of this.file.setup.entries()) {
      if (this.#done.has(request) && !this.#isStillNeeded(request)) continue;
      const cookies = session.jar.summary();
      const replies: HttpReply[] = [];
      const sender = recording(via, replies, this.#earlier?.replies[index]);
      const exchange = await this.#sendStep(sender, request, session);
      if (exchange.failure !== null || exchange.missing !== undefined) return exchange;
      for (const [part, value] of exchange.picked) session.values.set(part, value);
      if (session.jar.summary() !== cookies || isLogin(request, this.#credentials))
        this.#logins.add(request);
      this.#done.add(request);
      this.setupRecord.replies[index] = replies;
    }
    return null;
  }

  /** A form's token may be valid for one attempt only. Once a login has used it, its form is gone. */
  #isStillNeeded({ method, block }: Request): boolean {
    const uses = this.#references.filter(({ part }) => part.source === block);
    const isSpent = uses.length > 0 && uses.every(({ user }) => this.#done.has(user));
    return method === "GET" && !isSpent;
  }

  /** @param isServed if given, the new login is kept only if it is served and the old one is not */
  async #sendLogin(
    via: HttpSender,
    isServed?: (session: Session) => Promise<boolean>,
  ): Promise<null> {
    if ((await isServed?.(this.#session)) === true) return null;
    const { jar, values } = this.#session;
    const session = { jar: jar.copy(), values: new Map(values) };
    let hasSucceeded = false;
    let hasEnded = true;
    for (const request of this.file.setup.filter((step) => this.#logins.has(step))) {
      const { reply, failure, picked } = await this.#sendStep(via, request, session);
      hasEnded = reply !== null && (reply.status < 500 || request.command !== undefined);
      if (!hasEnded) break;
      // A refusal does not end the login: a request that registers the user succeeds only once.
      hasSucceeded ||= failure === null;
      for (const [part, value] of picked)
        if (this.#credentials.has(part)) session.values.set(part, value);
    }
    if (this.hasLogin) this.ledger.noteRequest("login", hasEnded && hasSucceeded);
    if (!hasEnded || !hasSucceeded || (await isServed?.(session)) === false) return null;
    this.#replaced.push(this.#session);
    this.#session = session;
    return null;
  }

  async #sendStep(via: Sender, request: Request, { jar, values }: Session): Promise<Exchange> {
    const exchange = await this.#exchange({ via, request, jar }, this.setupRecord.id, values);
    hideIssuedSecrets(exchange, [...this.file.setup, ...this.file.writes, ...this.file.reads]);
    return exchange;
  }

  /** A refused request stays failed. Only later ones get the new login. */
  async #inSession(via: HttpSender, request: Request, { id, picked }: Write): Promise<Exchange> {
    const failed = this.#isSetUp ? null : await this.setUp(via);
    if (failed !== null) {
      const why = failed.missing === undefined ? failed.failure?.error : lacking(failed.missing);
      return { ...failed, failure: { kind: "fail", error: `setup: ${why}` } };
    }
    const sentAt = performance.now();
    const session = this.#session;
    const values = new Map([...session.values, ...picked]);
    const exchange = await this.#exchange({ via, request, jar: session.jar }, id, values);
    const { reply, failure } = exchange;
    if (!failure || !reply || this.#logins.size === 0 || !this.#isLikeRefusal(reply))
      return exchange;
    const isDue = sentAt > this.#loggedInAt + LOGIN_EVERY_MS;
    if (showsExpiredLogin(reply)) {
      if (isDue) void this.renewLogin(via);
      return { ...exchange, isLoggedOut: true };
    }
    // Such a status, as a 200 with errors, may also mean an outage or an absent write.
    const isServed = (tried: Session): Promise<boolean> => this.#serves(via, request, tried);
    await (isDue ? this.#alone(() => this.#sendLogin(via, isServed)) : this.#running);
    return this.#session === session ? exchange : { ...exchange, isLoggedOut: true };
  }

  #isLikeRefusal(reply: HttpReply): boolean {
    return showsExpiredLogin(reply) || this.setupRecord.refusals.statuses.includes(reply.status);
  }

  /** Tests a login with a new write, or with a read of a write that the proof has found. */
  async #serves(via: HttpSender, request: Request, session: Session): Promise<boolean> {
    if (this.file.writes.includes(request))
      return (await this.writeIn(via, session)).every(({ failure }) => failure === null);
    const write = this.provenWrites.find(({ progress }) => progress === undefined);
    return (
      write === undefined || (await this.readIn(via, request, write, session)).failure === null
    );
  }

  async #exchange(visit: Visit, id: number, given: Values): Promise<Exchange> {
    const exchange = await this.#perform(visit, id, given);
    // A write without the login may get the same redirect as one that is stored.
    this.ledger.note(exchange, visit.jar === this.#session.jar || !formTargetOf(exchange.reply));
    return exchange;
  }

  async #perform(visit: Visit, id: number, given: Values): Promise<Exchange> {
    const { request } = visit;
    const { write, writes, reads } = this.file;
    const values = new Map([...drawValues(request.parts), ...given]);
    const sent = renderMessage(request, id, values);
    const reply = await this.#send(visit, { id, values }, sent);
    const base = { request, id, values, picked: new Map<Part, string>() };
    const lackingInRequest = this.#pick(request, "request", sent, base);
    if ("error" in reply) return { ...base, reply: null, failure: reply };
    const error = objectionToReply(reply, request, base, this);
    if (error !== null) {
      // No status says that a write has stored nothing. Only a read can tell.
      const kind = reads.length === 0 ? "fail" : "info";
      return { ...base, reply, failure: { kind, error, body: reply.body } };
    }
    const isOnTrial = !this.#hasMatchedPaths && !("by" in request);
    const [unmatched] = isOnTrial ? unmatchedRules(reply, request.expectation) : [];
    const lackingInReply = this.#pick(request, "response", reply, base);
    if (writes.includes(request)) hideTokensOfWrite(base.picked, [...writes, ...reads]);
    const missing = lackingInReply ?? lackingInRequest ?? unmatched;
    const doubt =
      request === write && this.lessons.repeatsId ? doubtAbout(reply, id, base.picked) : undefined;
    return { ...base, reply, failure: null, missing, doubt };
  }

  #send(visit: Visit, sent: Sent, message: Outgoing): Promise<HttpReply | HttpFailure> {
    const { via, request } = visit;
    const { command, url, content } = request;
    if (command === undefined)
      return this.#agent.send(visit, render(url, sent.id, sent.values), message);
    const leastMs = this.file.setup.includes(request) ? this.setupMs : 0;
    const how = { ...sent, needsBytes: content !== undefined };
    return via.run((services, ms) => perform(command, how, services, Math.max(ms, leastMs)));
  }

  /** Adds the values that other requests take from a message. Returns one that it lacks. */
  #pick(
    { block }: Request,
    side: Reference["side"],
    message: Message,
    { id, picked }: { readonly id: number; readonly picked: Map<Part, string> },
  ): Reference | undefined {
    let missing: Reference | undefined;
    for (const { part } of this.#references) {
      if (part.source !== block || part.side !== side) continue;
      const value = part.pick(message, id);
      if (value === undefined) missing ??= part;
      else picked.set(part, value);
    }
    return missing;
  }
}

/** @param use a variable or a rule */
export function lacking(use: Line): string {
  const path = "pick" in use ? `{{${use.text}}}` : `a path in "${use.text}"`;
  return `${use.at}: ${path} matches nothing`;
}
