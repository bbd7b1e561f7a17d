import { render } from 'preact';
import { signInIfLinked } from './api.ts';
import { App } from './app.tsx';
import { route, updateRoute } from './route.ts';
import { poll, startPolling } from './store.ts';

async function followAddress(): Promise<void> {
  // A sign-in link that is pasted into an open tab changes only the fragment.
  if (location.hash.startsWith('#code=')) {
    await signInIfLinked();
    void poll();
  }
  const [before] = route.value;
  updateRoute();
  // Moves keyboard and screen reader to the new view, as a page load would.
  if (before !== route.value[0]) document.querySelector('main')?.focus({ preventScroll: true });
  scrollTo(0, 0);
}

await signInIfLinked();
updateRoute();
addEventListener('hashchange', () => void followAddress());
startPolling();
document.body.replaceChildren();
render(<App />, document.body);
