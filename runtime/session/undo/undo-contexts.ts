/**
 * Journals the context (the values that an action receives) of each step that a role may have to
 * undo. One execution of such a step, with its values, is a *site*. A session that has ended is not
 * replayed, so after a restart this is the only source of an `undo`'s context.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { boundedSegment } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Facts, Turn } from "../../interpreter/instruction.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { actionContext } from "../actions/action-context.ts";
import type { Site } from "../journal/effect.ts";
import type { RoleEnv } from "../role/role-env.ts";

/**
 * The key prefix of the journal entry for a site, one execution of a step that may have to be
 * undone. The action's journal key follows it.
 */
const SITE = "undo at ";
/** The journal key prefix of a value in an `undo`'s context, which several steps may share. */
const VALUE = "undo value ";

/**
 * Maps the names of values to their journal keys. If a value is not plain data, the journal has
 * nothing under its key.
 */
type References = Readonly<Record<string, string>>;

/**
 * One execution of an undoable step as the journal holds it, with references in place of values.
 */
interface StoredSite extends Pick<KnownSite, "role" | "call" | "to" | "nonce"> {
  /** The id of the step's session. */
  readonly id: string;
  /**
   * The `params` and `participants` of a nested session. Empty for the outermost session, whose own
   * are known after a restart.
   */
  readonly session: References;
  /** Set if the session is a segment of a bounded loop, whose functions see another session's id. */
  readonly segment?: Session["segment"];
  /** The values of the earlier steps, by label. */
  readonly facts: References;
  /**
   * The current iteration of each loop around the step, outermost first, with the fields of `Turn`.
   */
  readonly turns: readonly {
    readonly loop: string;
    readonly turn: number;
    readonly atMost: number | undefined;
    readonly isOnce: true | undefined;
    readonly last: References | undefined;
  }[];
}

/**
 * One execution of an undoable step with its values, in memory: either from this run or recovered
 * from the journal.
 */
interface KnownSite extends Site {
  /** The nonce of this device's next event in the step's session, at the time the action began. */
  readonly nonce: number;
  /** The names of the values that a restart has lost, because they were not plain data. */
  readonly lost: readonly string[];
}

export class Sites {
  readonly #env: RoleEnv;
  /** The order in which the actions began, by journal key. */
  readonly #ranks = new Map<string, number>();
  /**
   * This run's executions of undoable steps, with their values. Those of earlier runs are read from
   * the journal.
   */
  readonly #sites = new Map<string, KnownSite>();
  /**
   * The journal key of each value, so that a value is journalled once however many steps have it.
   */
  readonly #keys = new Map<unknown, string>();
  /**
   * The stored form of the sites (executions of undoable steps, with their values) that this run
   * has journalled.
   */
  readonly #stored = new Map<string, StoredSite>();
  /** The highest rank given so far. Ranks number the actions in the order in which they began. */
  #count = 0;

  constructor(env: RoleEnv) {
    this.#env = env;
    for (const name of env.secret.journal.keys)
      if (name.startsWith(SITE)) this.#ranks.set(name.slice(SITE.length), (this.#count += 1));
  }

  has(key: string): boolean {
    return this.#ranks.has(key);
  }

  /** Returns the action's position in the order in which the role's undoable actions began. */
  rankOf(key: string): number {
    return this.#ranks.get(key) ?? 0;
  }

  /**
   * Journals the context that an action receives, for its `undo`. It is durable after the journal's
   * next flush.
   */
  add(key: string, site: Site): void {
    const { ledger, device, session: outermost, secret } = this.#env;
    const nonce = ledger.nextNonce(device.id, site.session.id);
    if (!this.has(key)) this.#ranks.set(key, (this.#count += 1));
    this.#sites.set(key, { ...site, nonce, lost: [] });
    if (secret.journal.recovered(SITE + key) !== undefined) return;
    const { session, role, call, to, facts, turns } = site;
    const { id, params, participants } = session;
    const journalAll = (values: Facts, part: string): Record<string, string> =>
      Object.fromEntries(
        Object.entries(values).map(([name, value]) => [
          name,
          this.#journalValue(`${VALUE}${key} ${part} ${name}`, value),
        ]),
      );
    const stored: StoredSite = {
      id,
      role,
      call,
      to,
      nonce,
      session: id === outermost.id ? {} : journalAll({ params, participants }, "session"),
      segment: boundedSegment(session),
      facts: journalAll(facts, "facts"),
      turns: turns.map(({ loop, turn, atMost, isOnce, last }) => ({
        loop,
        turn,
        isOnce,
        // Store 1 in place of the loop's limit. A context depends only on whether there is one,
        // which shows that the role can count the iterations.
        atMost: atMost === undefined ? undefined : 1,
        last: last && journalAll(last, `last ${loop}`),
      })),
    };
    secret.journal.record(SITE + key, JSON.stringify(stored));
    this.#stored.set(key, stored);
  }

  /** The ids of the sessions that have an undoable step. */
  get sessions(): readonly string[] {
    return [...this.#ranks.keys()].map((key) => this.#storedAt(key).id);
  }

  /**
   * Frees the steps that are done, and returns the journal keys of the values that the remaining
   * steps need.
   */
  prune(isDone: (key: string) => boolean): ReadonlySet<string> {
    for (const key of this.#ranks.keys())
      if (isDone(key)) for (const map of [this.#ranks, this.#sites, this.#stored]) map.delete(key);
    const needed = new Set(
      [...this.#ranks.keys()].flatMap((key) => valueKeysOf(this.#storedAt(key))),
    );
    for (const [value, key] of this.#keys) if (!needed.has(key)) this.#keys.delete(value);
    return needed;
  }

  #storedAt(key: string): StoredSite {
    return this.#stored.get(key) ?? readSite(this.#env.secret.journal.recovered(SITE + key) ?? "");
  }

  /**
   * Checks whether peers may know of the action, because this device has sent a message in
   * `session` since the action began. It is always true for an action in a call that `session`
   * made.
   */
  isPublished(key: string, session: string): boolean {
    const { ledger, device } = this.#env;
    const site = this.at(key);
    const own = ledger.events({ session, authors: [device.id] });
    // Count only the protocol's messages, whose labels begin with a capital letter, and not the
    // runtime's own records such as aborts.
    return (
      site.session.id !== session ||
      own.some(({ nonce, step }) => nonce >= site.nonce && /^[A-Z]/.test(step))
    );
  }

  /**
   * Rebuilds the context that the action had, with this run's private inputs and the fields of
   * `extra`. Reading a value that a restart has lost throws.
   */
  contextAt(key: string, signal: () => AbortSignal, extra: Facts): Facts {
    const { session, role, to, lost, ...known } = this.at(key);
    const env = { ...this.#env, session, script: { ...this.#env.script, role } };
    const context = actionContext(env, known, signal, { ...present({ to }), ...extra });
    for (const name of lost) Object.defineProperty(context, name, { get: () => throwLost(name) });
    return context;
  }

  /**
   * Journals a value under `key`, unless it is already journalled. Returns the key under which it
   * is found.
   */
  #journalValue(key: string, value: unknown): string {
    const known = this.#keys.get(value);
    if (known !== undefined) return known;
    const snapshot = snapshotOf(value);
    if (typeof snapshot === "string") this.#env.secret.journal.record(key, snapshot);
    this.#keys.set(value, key);
    return key;
  }

  /**
   * Returns the site of an action (one execution of its step, with the values for its `undo`), from
   * memory or else from the journal.
   */
  at(key: string): KnownSite {
    return this.#sites.get(key) ?? this.#recover(key);
  }

  /**
   * Rebuilds from the journal an earlier run's execution of a step, with the values that its `undo`
   * receives.
   */
  #recover(key: string): KnownSite {
    const { journal } = this.#env.secret;
    const stored = this.#storedAt(key);
    const lost: string[] = [];
    const read = (keys: References, contextField?: string): Facts =>
      Object.fromEntries(
        Object.entries(keys).map(([name, at]) => {
          const snapshot = journal.recovered(at);
          if (snapshot === undefined) lost.push(contextField ?? name);
          return [name, snapshot === undefined ? undefined : restore(snapshot)];
        }),
      );
    const { id, role, call, to, nonce, segment } = stored;
    const turns = stored.turns.map(({ loop, turn, atMost, isOnce, last }): Turn => ({
      loop,
      turn,
      ...present({ atMost, isOnce, last: last && read(last, "last") }),
    }));
    const session = { ...this.#env.session, ...read(stored.session), id, ...present({ segment }) };
    return { session, role, call, to, nonce, turns, facts: read(stored.facts), lost };
  }
}

/** Returns the journal keys of all values that a stored execution of an undoable step refers to. */
function valueKeysOf({ session, facts, turns }: StoredSite): readonly string[] {
  return [session, facts, ...turns.map(({ last }) => last ?? {})].flatMap((keys) =>
    Object.values(keys),
  );
}

function readSite(entry: string): StoredSite;
// An unchecked cast, which is safe because the journal is authenticated and `add` wrote the entry.
function readSite(entry: string): unknown {
  const site: unknown = JSON.parse(entry);
  return site;
}

function throwLost(name: string): never {
  throw new ProtocolError({
    code: "InvalidState",
    what: `'${name}' is not plain data, so undo cannot read it after a restart`,
    todo: "Return what undo needs from the step's own action",
  });
}
