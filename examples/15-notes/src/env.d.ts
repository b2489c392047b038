interface ImportMetaEnv {
  readonly VITE_RELAY?: string;
  readonly VITE_COOLDOWN_SECONDS?: string;
}
