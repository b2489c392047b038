/** The parameters, inputs and action contexts of distributed key generation. */
import type { Awaitable } from "../../dsl/model/action.ts";
import type { ActionContext, Collected } from "../../dsl/index.ts";
import { integer, record, text } from "../../runtime/schema.ts";
import type { MadeShare } from "../dealing.ts";
import type { KeyShare } from "../shared-key.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { CommitGenesis, ConfirmGenesis, DealGenesis } from "./events.ts";

/** @tier advanced */
export interface GenesisParams {
  /**
   * The key's name, such as `dkd` or `sig`. Each of an account's keys is generated in its own
   * session.
   */
  readonly keyset: string;
  /**
   * The number of shares needed to use the key: from 2 to all members, or 1 for a single member.
   */
  readonly threshold: number;
}

/**
 * Validates the parameters. Otherwise the device that opens a session could choose invalid ones and
 * have honest members blamed.
 */
export const genesisParams = record<GenesisParams>({
  keyset: text({ matches: /^[a-z][a-z0-9-]{0,31}$/ }),
  threshold: integer({ min: 1, max: 64 }),
});

/** @tier advanced */
export interface GenesisDevice {
  /** Hex id of the account that will own the key. */
  readonly account: string;
  /**
   * Stores this member's share. Called before the member confirms, because the share cannot be
   * recomputed after the session.
   */
  readonly save: (share: KeyShare) => Awaitable<void>;
}

/**
 * An action's context in key generation. The `member` participants become the key's holders, in
 * that order.
 */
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
