/** Applies the rule of `counted.ts` to `once` steps without `undo`, also after their role has ended. */
import { boundedCache } from "../../bounded-cache.ts";
import type { Finishing } from "../finish/complete.ts";
import type { FollowCount } from "../journal/counting.ts";
import type { Site } from "../journal/undo.ts";
import { CausalPast } from "../role/causal-past.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { messageOf, messageVerdict, requestTallies } from "./counted.ts";
import type { Author, Message } from "./counted.ts";

/** Seconds after which a message whose receivers stay silent counts, so that its role's secrets can be erased. */
const PATIENCE = { peers: 30 * 86_400, server: 3600 };

interface Entry extends Pick<Author, "session" | "script"> {
  readonly message: Message;
  readonly until: number;
}

/** Call before the step's answer is journalled. Does nothing for a message that always counts. */
export function followMessage(role: Finishing, key: string, site: Pick<Site, "call" | "to">): void {
  const { session, script, effects, hosting, time } = role.env;
  const message = messageOf(role.env, site);
  if (message?.receivers === undefined) return;
  const entry: Entry = {
    session: { id: session.id, participants: session.participants },
    script: { role: script.role },
    message,
    until: time.epoch() + (PATIENCE[hosting.rule.decider] * 1000) / (time.epochMs ?? 1000),
  };
  effects.counts.add(key, JSON.stringify(entry));
  if (message.receivers !== "vote") requestTallies(role);
}

export function countsOn({
  ledger,
  device,
  time,
}: Pick<RoleEnv, "ledger" | "device" | "time">): FollowCount {
  // The messages of a loop share what is known of their past.
  const pasts = boundedCache<CausalPast>(8);
  return (text, onChange) => {
    const { session, script, message, until } = readEntry(text);
    const past = pasts.getOrMake(session.id, () => new CausalPast(ledger));
    const author = { ledger, device, session, script, past };
    const stop = ledger.subscribe(onChange, { session: session.id });
    return {
      isCounted: () => {
        // A stream has dropped the segment, with its records.
        if (ledger.hasExpired?.(session.id) === true) return true;
        const { decision } = messageVerdict(author, message);
        if (decision !== undefined) return decision === "keep";
        return time.epoch() >= until || undefined;
      },
      stop,
    };
  };
}

function readEntry(text: string): Entry;
// The journal is authenticated, and `followMessage` wrote the entry.
function readEntry(text: string): unknown {
  const entry: unknown = JSON.parse(text);
  return entry;
}
