/** Names that this entry point exported in format 0. See `docs/upgrading.md`. */
export {
  /** @deprecated Import it from `aura-choreography/agent`. */
  BurnFolder,
} from "../../agent/disk/burn-folder.ts";
export {
  /** @deprecated Import it from `aura-choreography/agent`. */
  KeyStore,
  /** @deprecated Import it from `aura-choreography/agent`. */
  type KeyStoreOptions,
} from "../../agent/disk/key-store.ts";
