/** Applies the rules of `counted.ts` and `later-steps.ts` to `once` steps without `undo`, also after their role has ended. */
import { boundedCache } from "../../bounded-cache.ts";
import type { Finishing, Hold } from "../finish/complete.ts";
import type { FollowCount } from "../journal/counting.ts";
import { LATER_STEPS } from "../journal/counting.ts";
import type { Site } from "../journal/undo.ts";
import { CausalPast } from "../role/causal-past.ts";
import { longestRun } from "../role/duration.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { messageOf, messageVerdict, requestTallies } from "./counted.ts";
import type { Author, Message } from "./counted.ts";
import type { LaterSteps } from "./later-steps.ts";
import { laterDecision, laterStepsOf } from "./later-steps.ts";

/** Seconds past the session's deadlines after which a message whose receivers stay silent counts, so that its role's secrets can be erased. */
const PATIENCE = { peers: 30 * 86_400, server: 3600 };

interface Entry extends Pick<Author, "session" | "script"> {
  readonly subject: Message | LaterSteps;
  readonly until: number;
}

/** Call before the step's answer is journalled. Does nothing for a message that always counts. */
export function followMessage(role: Finishing, key: string, site: Pick<Site, "call" | "to">): void {
  const message = messageOf(role.env, site);
  if (message?.receivers === undefined) return;
  follow(role, key, message);
  if (message.receivers !== "vote") requestTallies(role);
}

/** The role waits for nobody. It only journals the steps on which its side effects still depend. */
export function laterStepsHold(role: Finishing): Hold | undefined {
  const { effects, secret } = role.env;
  if (effects.all.size === 0) return undefined;
  return {
    needsRecord: false,
    *wait() {
      const steps = laterStepsOf(role);
      if (steps !== undefined) follow(role, LATER_STEPS, steps);
      yield* secret.journal.flush();
      return undefined;
    },
  };
}

function follow({ env }: Finishing, key: string, subject: Entry["subject"]): void {
  const { session, script, effects, hosting, time } = env;
  const entry: Entry = {
    session: { id: session.id, participants: session.participants },
    script: { role: script.role },
    subject,
    until:
      time.epoch() +
      Math.min(longestRun(env), Number.MAX_SAFE_INTEGER) +
      (PATIENCE[hosting.rule.decider] * 1000) / (time.epochMs ?? 1000),
  };
  effects.counts.add(key, JSON.stringify(entry));
}

export function countsOn({
  ledger,
  device,
  time,
}: Pick<RoleEnv, "ledger" | "device" | "time">): FollowCount {
  // The messages of a loop share what is known of their past.
  const pasts = boundedCache<CausalPast>(8);
  return (text, onChange) => {
    const { session, script, subject, until } = readEntry(text);
    const past = pasts.getOrMake(session.id, () => new CausalPast(ledger));
    const author = { ledger, device, session, script, past };
    const stop = ledger.subscribe(onChange, { session: session.id });
    return {
      isCounted: () => {
        // A stream has dropped the segment, with its records.
        if (ledger.hasExpired?.(session.id) === true) return true;
        const decision =
          "awaited" in subject
            ? laterDecision(author, subject)
            : messageVerdict(author, subject).decision;
        if (decision !== undefined) return decision === "keep";
        return time.epoch() >= until || undefined;
      },
      stop,
    };
  };
}

function readEntry(text: string): Entry;
// The journal is authenticated, and `follow` wrote the entry.
function readEntry(text: string): unknown {
  const entry: unknown = JSON.parse(text);
  return entry;
}
