/** The URL that `aura relay` prints. A new account and a recovery kit need it. An invitation code contains it. */
export const RELAY = import.meta.env.VITE_RELAY;

/** How long the owner's devices can stop a recovery by guardians. */
export const COOLDOWN_SECONDS = Number(import.meta.env.VITE_COOLDOWN_SECONDS ?? 2 * 86_400);

/**
 * The name of this device's databases. With `?profile=phone`, one browser can act as several
 * devices.
 */
export const FOLDER = `notes-${new URLSearchParams(location.search).get("profile") ?? "default"}`;
