import { useLayoutEffect, useRef } from 'preact/hooks';

/** The page has its own root, `main` and `h1`, so the document's get other names. */
function splitDocument(html: string): { readonly style: string; readonly body: string } {
  const [, style = ''] = /<style>(.*)<\/style>/s.exec(html) ?? [];
  const [, body = ''] = /<main>(.*)<\/main>/s.exec(html) ?? [];
  return {
    style: style
      .replace(/:root|\bbody\b/g, ':host')
      .replace(/\bmain\b/g, 'article')
      .replace(/\bh1\b/g, 'h2.title'),
    body: `<article>${body.replace('<h1>', '<h2 class="title">').replace('</h1>', '</h2>')}</article>`,
  };
}

/** A link to a control must not change the page's address, which has the view. */
function openLinkedControl(root: ShadowRoot, event: Event): void {
  const target = (event.target as Element).closest('a')?.hash.slice(1);
  if (target === undefined) return;
  event.preventDefault();

  const control = root.getElementById(target);
  control?.querySelector('details')?.setAttribute('open', '');
  control?.scrollIntoView();
}

/**
 * Shows the report's own HTML, in which the server has escaped all text. A shadow root keeps the two styles apart and,
 * unlike a frame, breaks across printed pages.
 */
export function ReportDocument({ html }: { html: string }) {
  const host = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const element = host.current as HTMLDivElement;
    const root = element.shadowRoot ?? element.attachShadow({ mode: 'open' });
    const { style, body } = splitDocument(html);

    // A renewed report keeps the controls open that the reader has opened.
    const opened = [...root.querySelectorAll('section:has(> details[open])')].map(({ id }) => id);
    root.innerHTML = body;
    for (const id of opened) root.getElementById(id)?.querySelector('details')?.setAttribute('open', '');
    root.querySelector('article')?.addEventListener('click', (event) => openLinkedControl(root, event));

    const sheet = new CSSStyleSheet();
    sheet.replaceSync(style);
    root.adoptedStyleSheets = [sheet];

    // The paper's margins and footer can be set only by the document.
    const pageRules = [...sheet.cssRules].filter((rule) => rule instanceof CSSPageRule);
    const paper = new CSSStyleSheet();
    paper.replaceSync(pageRules.map(({ cssText }) => cssText).join('\n'));
    document.adoptedStyleSheets = [paper];
    return () => {
      document.adoptedStyleSheets = [];
    };
  }, [html]);
  return <div class="report" ref={host} />;
}
