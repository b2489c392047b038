/** Chromium's virtual authenticator, which answers a page's passkey prompts. */
import type { Page } from "playwright-core";

export interface Authenticator {
  /** Whether the user passes its check. If not, a prompt fails as a cancelled one does. */
  readonly verifies: (isUserVerified: boolean) => Promise<unknown>;
  readonly losePasskeys: () => Promise<unknown>;
  readonly unplug: () => Promise<unknown>;
}

export async function plugIn(page: Page, { hasPrf }: { hasPrf: boolean }): Promise<Authenticator> {
  const session = await page.context().newCDPSession(page);
  await session.send("WebAuthn.enable");
  const id = await session.send("WebAuthn.addVirtualAuthenticator", {
    options: {
      protocol: "ctap2",
      ctap2Version: "ctap2_1",
      transport: "internal",
      hasResidentKey: true,
      hasUserVerification: true,
      isUserVerified: true,
      hasPrf,
    },
  });
  return {
    verifies: (isUserVerified) =>
      session.send("WebAuthn.setUserVerified", { ...id, isUserVerified }),
    losePasskeys: () => session.send("WebAuthn.clearCredentials", id),
    unplug: () => session.send("WebAuthn.removeVirtualAuthenticator", id),
  };
}
