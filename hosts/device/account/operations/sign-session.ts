/** What the coordinator and the signers of a statement have in common. */
import type { NonceVault } from "../../../../protocols/index.ts";
import type { SessionRun } from "../../../../runtime/index.ts";

/** Marks parameters whose message is an encrypted statement. Read as a plain statement, it has always expired. */
export const SEALED = { purpose: "aura/sealed/v2", until: 0 };

export function forgetNonces(nonces: NonceVault, { session, result }: SessionRun<unknown>): void {
  const forget = (): void => nonces.forget(session.id);
  result.then(forget, forget);
}
