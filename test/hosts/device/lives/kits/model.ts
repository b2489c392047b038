/** The recovery kits that the owner has on paper. */
import type { RecoveryKit } from "../../../../../hosts/device/index.ts";

export interface PaperKit extends RecoveryKit {
  /** In epochs, or 0. */
  readonly cooldown: number;
  /** The relay that is printed with the words. Absent once a relay has lost data, and with it perhaps a move. */
  host: string | undefined;
  /** The account has had a change without a proof since, which a kit does not follow. */
  isBehind: boolean;
}

export class KitModel {
  /** By id, including the revoked ones. */
  readonly papers = new Map<string, PaperKit>();
  /** Kits that a failed call may have left, whose words nobody has. */
  unfinished = 0;

  /** After a manual override, or a guardians' recovery with a replaced key. */
  fallBehind(): void {
    for (const kit of this.papers.values()) kit.isBehind = true;
  }

  forgetRelay(): void {
    for (const kit of this.papers.values()) kit.host = undefined;
  }
}
