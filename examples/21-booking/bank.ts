/** The payment provider. */
export interface Bank {
  /** Gives back all of a payment, or so many euros of it. */
  refund(order: { payment: string; euros?: number; idempotencyKey: string }): Promise<void>;
  payOut(order: { to: string; euros: number; idempotencyKey: string }): Promise<void>;
}

/** It prints each order. A real one carries out a repeated `idempotencyKey` once. */
export const demoBank: Bank = {
  refund: async ({ payment, euros }) =>
    console.log(`bank: refunded ${euros === undefined ? "all" : `${euros} euros`} of ${payment}`),
  payOut: async ({ to, euros }) => console.log(`bank: paid ${euros} euros to ${to}`),
};
