/** Lays out a warning of several sentences like a finding: the first states the risk, and the others are its remedy. */
export function splitAdvice(warning: string): { readonly text: string; readonly remedy?: string } {
  const [text = '', ...advice] = warning.split(/(?<=\.) (?=[A-Z`])/);
  return advice.length === 0 ? { text } : { text: text.slice(0, -1), remedy: advice.join(' ') };
}
