/** What a genesis session is about. */
import type { Awaitable } from "../../dsl/model/action.ts";
import type { ActionContext, Collected } from "../../dsl/index.ts";
import { integer, record, text } from "../../runtime/schema.ts";
import type { MadeShare } from "../dealing.ts";
import type { KeyShare } from "../shared-key.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { CommitGenesis, ConfirmGenesis, DealGenesis } from "./events.ts";

export interface GenesisParams {
  /** What the key is for: each key set of an account is made by a session of its own. */
  readonly keyset: string;
  /** How many members together can use the key: 2 to all; 1 where there is one. */
  readonly threshold: number;
}

/** Else whoever opens a session could have honest members blamed for what does not fit its parameters. */
export const genesisParams = record<GenesisParams>({
  keyset: text({ matches: /^[a-z][a-z0-9-]{0,31}$/ }),
  threshold: integer({ min: 1, max: 64 }),
});

export interface GenesisDevice {
  /** Hex id of the account whose key it will be. */
  readonly account: string;
  /** Keeps this member's share, before the others hear that it has one: it cannot be made a second time. */
  readonly save: (share: KeyShare) => Awaitable<void>;
}

/** The members are those who take part, in their order. */
export type GenesisContext = ActionContext<
  GenesisParams,
  GenesisDevice,
  Participants<never, "member">
>;

export interface Committed extends GenesisContext {
  readonly Commit: Collected<CommitGenesis>;
}

export interface Dealt extends Committed {
  readonly Deal: Collected<DealGenesis>;
}

export interface Shared extends Dealt {
  readonly Share: MadeShare;
}

export interface Confirmed extends Shared {
  readonly Confirm: Collected<ConfirmGenesis>;
}
