/**
 * Detects crash loops by counting the processes that died while resuming a session, so that one
 * fatal action does not kill every restart. A server keeps this count in its store.
 */
import * as v from "valibot";
import type { Awaitable } from "../../../dsl/model/action.ts";
import { unguarded } from "../../event/erasable.ts";
import type { ErasableSecrets } from "../../event/erasable.ts";
import { FORMAT } from "../../format.ts";
import { crashCountName } from "../journal/secret.ts";

const recordShape = v.object({ crashes: v.number(), retryAt: v.number() });
/**
 * The number of consecutive crashes while resuming a session, and the epoch before which it must
 * not be resumed again.
 */
type Crashes = v.InferOutput<typeof recordShape>;

export class CrashCount {
  readonly #store: ErasableSecrets;
  readonly #name: string;

  constructor(store: ErasableSecrets, session: string) {
    this.#store = unguarded(store);
    this.#name = crashCountName(session);
  }

  async read(): Promise<Crashes> {
    const stored = await unlessFailing(async () => {
      const bytes = await this.#store.load(this.#name);
      return bytes && v.parse(recordShape, JSON.parse(new TextDecoder().decode(bytes)));
    });
    return stored ?? { crashes: 0, retryAt: 0 };
  }

  /**
   * Stores the count that the next start should find if the process dies. Call it before the
   * application's code runs.
   */
  write(crashes: Crashes): Promise<void> {
    const text = JSON.stringify({ version: FORMAT, ...crashes });
    return unlessFailing(() => this.#store.save(this.#name, new TextEncoder().encode(text)));
  }

  clear(): Promise<void> {
    return unlessFailing(() => this.#store.erase(this.#name));
  }
}

/**
 * Swallows a storage error, which only loses the crash count. The role itself reports that failure.
 */
async function unlessFailing<Value>(work: () => Awaitable<Value>): Promise<Value | undefined> {
  try {
    return await work();
  } catch {
    return undefined;
  }
}
