// The buttons that every page has.
import { byId, writeCommand } from './dom.js';

/**
 * Uses the browser's storage, which its settings may forbid. The theme then lasts until the page is reloaded.
 * @param {(storage: Storage) => void} use
 */
function withStorage(use) {
  try {
    use(localStorage);
  } catch (error) {
    if (!(error instanceof DOMException)) throw error;
  }
}

const themeKey = 'driftlock-theme';
withStorage((storage) => { document.documentElement.style.colorScheme = storage.getItem(themeKey) ?? ''; });

byId('theme').onclick = () => {
  const { style } = document.documentElement;
  const preferred = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  style.colorScheme = (style.colorScheme || preferred) === 'dark' ? 'light' : 'dark';
  withStorage((storage) => storage.setItem(themeKey, style.colorScheme));
};

for (const code of document.querySelectorAll('.command code')) writeCommand(code, code.textContent);

document.addEventListener('click', async ({ target }) => {
  if (!(target instanceof HTMLElement) || !target.matches('.copy') || !target.previousElementSibling) return;
  try {
    await navigator.clipboard.writeText(target.previousElementSibling.textContent);
    target.textContent = 'Copied';
    setTimeout(() => { target.textContent = 'Copy'; }, 1500);
  } catch { // there is no clipboard over plain HTTP
    getSelection()?.selectAllChildren(target.previousElementSibling);
  }
});
