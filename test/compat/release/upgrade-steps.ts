/** The only changes to the stored programs and names of the latest release. Each is an upgrade step of the changelog. */

interface Edit {
  /** The path in `programs.json.br`. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

export interface UpgradeStep {
  /** A quotation from the upgrade steps of the changelog's first section. */
  readonly step: string;
  /** The edits that the step tells a user to make. The scripts of an edited choreography are generated again. */
  readonly edits?: readonly Edit[];
  /** Matches the lines of `names.txt` that the step removes. */
  readonly removes?: RegExp;
}

export const upgradeSteps: readonly UpgradeStep[] = [
  { step: "Pass `retentionSeconds` to `startRelay`", removes: / retentionSeconds$/ },
  { step: "Pass `present` to a call of `Home`", removes: /^\.\/agent: \w+ present$/ },
  { step: "Also handle `Blocked` and `blocked`", removes: / stalled\.retryAt$/ },
];
