/**
 * The settings and identity of one session in this process, which never change while it is loaded.
 */
import type { ServiceContext } from "../options/context.ts";
import type { Terms } from "../state/terms.ts";
import type { SessionRecord } from "../store/session-store.ts";

export type SessionContext = ServiceContext & Terms & Pick<SessionRecord, "id" | "key" | "users">;
