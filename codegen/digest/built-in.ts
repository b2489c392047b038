/**
 * Computes the digests (version hashes) of this package's own protocols. Devices share a session
 * only if their digests match, and devices on different releases must work together. So these
 * digests depend on the steps alone, and refactoring the actions or schemas leaves them unchanged.
 */
import type { GlobalType } from "../../dsl/model/global.ts";
import type { SourceCode } from "../read/source.ts";
import { hashOf, structureOf } from "./structure.ts";

interface Release {
  /**
   * A prefix of the hash of the released protocol's steps. While it matches, the protocol keeps
   * `digest`.
   */
  readonly steps: string;
  /** The digest with which the protocol was released. */
  readonly digest: string;
}

/**
 * The digests of the released protocols, by name. To change a payload or a computation in a way
 * that a released device would read differently, add a protocol with a new name.
 */
const released: Readonly<Record<string, Release>> = {
  count: {
    steps: "00ff8f5bb38e2cd1",
    digest: "cfd870a2f0d5ed252ecb0f48950ae7f0ea4df34394fbeb9ac0196f881ad62ff3",
  },
  dkd: {
    steps: "ab18d7592ce345d5",
    digest: "8682481d9fade04119c90519a2dc3b45fcbac891112d6fdf1911c965a02fb89e",
  },
  genesis: {
    steps: "d9f3f26b879a6f88",
    digest: "eb888efdf0edb64a1abb779e23e9d94216048c9865b3d37fb5a6fca04c9d9786",
  },
  "give-lock": {
    steps: "da3dc826d407d827",
    digest: "6e7218ad2ed926f7202b38c86267abbae8972081858b063ee7d717b467273159",
  },
  link: {
    steps: "955a31294b9e8322",
    digest: "116c843ff36f15253f8f61ed1751dae513c5e3306e423009fb029484f3b15b2f",
  },
  "protected-resharing": {
    steps: "c3486cb94b962fb0",
    digest: "2bcc261b503a2a41450ad32839f620dce9fddb69859c14e51b83abdc7fd3e7ac",
  },
  recovery: {
    steps: "ba8f1422dcc4bad9",
    digest: "ada2e510898775b45f38419efdd3dfcd15bbd9fefef2998d079bf0876877af2c",
  },
  resharing: {
    steps: "a78daa2126abc5de",
    digest: "f4f76327fe7ba06e6e4b3c0b5272d7fa457323e109d7d853fafd36fbe690e5fa",
  },
  rewrap: {
    steps: "d11f6f8703066c95",
    digest: "4426d74c0d97f95b99c0bc7a4f69816d7189dc6d86ae5d497bd9014ac28db532",
  },
  signing: {
    steps: "746e2edf1e6ea349",
    digest: "52cd1ca5b84bbaeb076c055af6c601abda742875fb638aa74f13a898ded6a38d",
  },
  "take-lock": {
    // The sleep `Meet` is skipped only if the optional param `uncontended` is set. Otherwise the
    // steps are those of the stored sessions that name this digest.
    steps: "c456bdebc7b43f92",
    digest: "1cf126465e1e51e1b2cc25549f224051a1861289f562938c7e8a408235f8a396",
  },
};

/**
 * Returns the released digest of a built-in protocol if its steps are unchanged, and otherwise the
 * hash of its steps.
 */
export function builtInDigestOf(global: GlobalType<SourceCode>): string {
  const steps = hashOf(
    structureOf(global, {
      event: () => "",
      action: () => "",
      option: (value) => (typeof value === "object" ? "" : value),
      callee: (name) => name,
    }),
  );
  const release = released[global.name];
  return release !== undefined && steps.startsWith(release.steps) ? release.digest : steps;
}
