/** Resolves to whether `promise` is fulfilled. For probes, where every error means no. */
export const succeeds = (promise: Promise<unknown>): Promise<boolean> =>
  promise.then(
    () => true,
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the failure is the answer of a probe
    () => false,
  );
