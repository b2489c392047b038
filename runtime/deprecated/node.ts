/** Names that this entry point exported in format 0. See `docs/operate/upgrading-early.md`. */
export {
  /** @deprecated Import it from `aura-choreography/agent`. */
  BurnFolder,
} from "../../hosts/device/disk/burn-folder.ts";
export {
  /** @deprecated Import it from `aura-choreography/agent`. */
  KeyStore,
  /** @deprecated Import it from `aura-choreography/agent`. */
  type KeyStoreOptions,
} from "../../hosts/device/disk/key-store.ts";
