// Sets the theme before anything is drawn, and asks for the texts and the first answers while the modules are on their way.
{
  let kept = null, lang = null;
  try {
    // A link may choose the language: ?lang=en
    const [, asked] = /^\?lang=(zh|en)$/.exec(location.search) || [];
    if (asked) {
      localStorage.setItem('lang', asked);
      history.replaceState(null, '', location.pathname + location.hash);
    }
    kept = localStorage.getItem('theme');
    lang = localStorage.getItem('lang');
  } catch {
    // No storage.
  }
  const dark = matchMedia('(prefers-color-scheme: dark)').matches;
  document.documentElement.dataset.theme = kept || (dark ? 'dark' : 'light');
  const isEnglish = lang ? lang === 'en' : !/^zh/i.test(navigator.language);
  document.documentElement.lang = isEnglish ? 'en' : 'zh-CN';
  const texts = { rel: 'modulepreload', href: isEnglish ? 'first-en.js' : 'first-zh.js' };
  document.head.append(Object.assign(document.createElement('link'), texts));

  const control = new AbortController();
  const isDesk = 'desk' in document.documentElement.dataset;
  const paths = isDesk ? ['/desk/me'] : ['/v1/server', '/v1/cluster?local=true'];
  if (!isDesk && /^(#\/?(nation)?)?$/.test(location.hash)) paths.push('/v1/cluster');
  setTimeout(() => control.abort(), 10_000);
  /** The responses by their paths, for server.js. */
  Object.assign(window, { early: new Map(paths.map(path => {
    const response = fetch(path, { signal: control.signal, cache: 'no-store', redirect: 'manual' });
    response.catch(() => {}); // Whoever takes it sees the error.
    return [path, response];
  })) });
}
