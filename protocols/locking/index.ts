/** The lock protocol: leased locks with fencing tokens. */
import { holder } from "./generated/take-lock.holder.ts";
import { voter } from "./generated/take-lock.voter.ts";
import { giveLock as generatedGiveLock } from "./generated/give-lock.protocol.ts";
import { takeLock as generatedTakeLock } from "./generated/take-lock.protocol.ts";

export { giveLock, takeLock } from "./choreography.ts";
export { lockParams } from "./context.ts";
export type { HeldLock, LockParams, ReturnParams } from "./context.ts";
export * from "./events.ts";

/** The local scripts of taking the lock, by role. */
export const takeLockScripts = Object.freeze({ holder, voter });

/** The generated protocol of the choreography `giveLock`, which a device starts or joins. @tier advanced */
export const giveLockProtocol: typeof generatedGiveLock = generatedGiveLock;

/** The generated protocol of the choreography `takeLock`, which a device starts or joins. @tier advanced */
export const takeLockProtocol: typeof generatedTakeLock = generatedTakeLock;
