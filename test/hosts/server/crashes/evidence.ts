/** What the crash test observes from outside the servers, and the promises that it checks against it. Times are in milliseconds. */

/** One call of a `once` action. */
export interface Call {
  readonly process: string;
  readonly session: string;
  readonly step: string;
  readonly key: string;
  /** The answer of the previous `once` action, as this one got it. */
  readonly basis: string;
  readonly answer: string;
  readonly start: number;
  readonly end?: number;
  /** The process stopped itself inside this call. */
  readonly pauses: boolean;
}

/** An event on the wire. */
export interface Seen {
  readonly hash: string;
  readonly session: string;
  readonly author: string;
  readonly step: string;
  readonly nonce: number;
  /** The payload as JSON. */
  readonly text: string;
  readonly at: number;
}

/** A client's event that a process has acknowledged. */
export interface Acknowledged extends Seen {
  readonly process: string;
}

export interface Deal {
  readonly cents: number;
  /** What each of its clients got. */
  readonly results: readonly ({ readonly cents: number; readonly text: string } | string)[];
}

export interface Evidence {
  readonly deals: readonly Deal[];
  /** In the order of their start. */
  readonly calls: readonly Call[];
  /** When each process was killed. */
  readonly kills: ReadonlyMap<string, number>;
  /** The servers' own events. */
  readonly sent: readonly Seen[];
  readonly acknowledged: readonly Acknowledged[];
  /** For each connection, how many of the client's events had been acknowledged before it, and how many the server had. */
  readonly resumptions: readonly { readonly acknowledged: number; readonly have: number }[];
  /** The hashes of the events in the stored receipts. */
  readonly stored: ReadonlySet<string>;
}

/** The kind of each broken promise, with its evidence. */
export function violations(evidence: Evidence): readonly (readonly [string, unknown])[] {
  const { deals, sent, acknowledged, resumptions, stored, calls } = evidence;
  const slots = [
    ...groups(sent, ({ session, step }) => `${session} ${step}`),
    ...groups(sent, ({ session, nonce }) => `${session} ${nonce}`),
  ];
  const repeats = groups(calls, ({ session, step }) => `${session} ${step}`);
  const found = {
    "wrong result": deals.filter((deal) => !isSettled(deal, calls)),
    "lost event": [...acknowledged, ...sent].filter(({ hash }) => !stored.has(hash)),
    "forgotten acknowledgement": resumptions.filter((each) => each.have < each.acknowledged),
    "two events for a slot": slots.filter((events) => differ(events, ({ hash }) => hash)),
    "another key": repeats.filter((each) => differ(each, ({ key }) => key)),
    "repeat without a fault": repeats.filter((each) =>
      pairs(each).some(([call, next]) => !wasCutOff(call, next.start, evidence)),
    ),
    "repeat after the answer was stored": repeats.filter((each) =>
      pairs(each).some(([call]) => wasStored(call, evidence)),
    ),
  };
  return Object.entries(found).flatMap(([kind, cases]) =>
    cases.map((each) => [kind, each] as const),
  );
}

/** All clients have one result, with the right sum and the answers of both actions of one session. */
function isSettled({ cents, results }: Deal, calls: readonly Call[]): boolean {
  const [first] = results;
  if (typeof first !== "object" || differ(results, (result) => JSON.stringify(result)))
    return false;
  const [charge, book] = first.text.split(" ");
  return (
    first.cents === cents && calls.some((call) => call.answer === book && call.basis === charge)
  );
}

/** Its process was killed or paused after its start, and before the next call. */
function wasCutOff(call: Call, before: number, { kills, calls }: Evidence): boolean {
  const pause = calls.find(({ process, pauses }) => pauses && process === call.process)?.start;
  return [kills.get(call.process), pause].some(
    (fault) => fault !== undefined && call.start <= fault && fault <= before,
  );
}

/**
 * The answer was used, or its process has acknowledged an event that came after it: a session's changes are stored in
 * order. A process that was paused stores a client's events without the lease, so its acknowledgements prove nothing.
 */
function wasStored(call: Call, { calls, sent, acknowledged }: Evidence): boolean {
  const { answer, process, session, end = Infinity } = call;
  const wasPaused = calls.some((each) => each.pauses && each.process === process);
  const isLater = (event: Acknowledged): boolean =>
    event.process === process && event.session === session && event.at > end;
  return (
    calls.some(({ basis }) => basis === answer) ||
    sent.some(({ text }) => text.includes(answer)) ||
    (!wasPaused && acknowledged.some(isLater))
  );
}

function groups<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[][] {
  const all = new Map<string, Item[]>();
  for (const item of items) all.set(keyOf(item), [...(all.get(keyOf(item)) ?? []), item]);
  return [...all.values()];
}

function differ<Item>(items: readonly Item[], valueOf: (item: Item) => string): boolean {
  return new Set(items.map(valueOf)).size > 1;
}

function pairs<Item>(items: readonly Item[]): (readonly [Item, Item])[] {
  return items.flatMap((item, at) =>
    items.slice(at + 1, at + 2).map((next) => [item, next] as const),
  );
}
