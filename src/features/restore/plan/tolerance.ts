/** How long a wait lasts after the old node's stop. The tolerance does not apply to a wait of 0 seconds. */
export const getWaitSeconds = ({ seconds }: { readonly seconds: number }, tolerance: number | undefined): number =>
  seconds === 0 ? 0 : (tolerance ?? seconds);
