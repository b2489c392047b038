/**
 * Provides the HPKE suite from a static import. Loading then takes no real time, which simulations
 * with virtual clocks rely on.
 */
import * as hpke from "./hpke-suite.ts";

export async function loadSuite(): Promise<typeof hpke> {
  return hpke;
}
