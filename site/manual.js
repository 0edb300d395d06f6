// The search field of every page. It is no form, because the node's policy for pages forbids forms.
'use strict';

{
  const field = document.getElementById('_query');
  field.addEventListener('keydown', (event) => {
    if (event.key === 'Enter' && !event.isComposing) location.href = `${field.dataset.results}?q=${encodeURIComponent(field.value)}`;
  });
  document.addEventListener('keydown', (event) => {
    if (event.key !== '/' || event.target === field) return;
    event.preventDefault();
    field.select();
  });
}
