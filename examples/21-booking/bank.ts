/** The payment provider. */
export interface Bank {
  /** Refunds `euros` of a payment, or all of it by default. */
  refund(order: { payment: string; euros?: number; idempotencyKey: string }): Promise<void>;
  payOut(order: { to: string; euros: number; idempotencyKey: string }): Promise<void>;
}

/**
 * A fake bank that prints each order. A real one would carry out a repeated `idempotencyKey` only
 * once.
 */
export const demoBank: Bank = {
  refund: async ({ payment, euros }) =>
    console.log(`bank: refunded ${euros === undefined ? "all" : `${euros} euros`} of ${payment}`),
  payOut: async ({ to, euros }) => console.log(`bank: paid ${euros} euros to ${to}`),
};
