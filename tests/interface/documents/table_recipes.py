"""table_recipes.py: runs the code of docs/extend/table-recipes.md on a harness."""
import re
import unittest
import warnings
from typing import Any

from rig.table_cluster import ROOT, raftcs

PAGE: dict[str, Any] = {'__name__': __name__}
exec('\n'.join(re.findall('```python\n(.*?)```',
                          (ROOT / 'docs/extend/table-recipes.md').read_text(), re.S)), PAGE)


class Recipes(unittest.TestCase):
    def start(self, service):
        warnings.simplefilter('error', RuntimeWarning)
        self.harness = self.enterContext(raftcs.Harness(service))
        return self.harness.service(service)

    def test_a_stored_count_equals_that_of_a_scan(self):
        posts = self.start(PAGE['Posts'])
        first, *_ = [posts.add('ann', title) for title in 'abcd']
        posts.add('anna', 'e')
        self.assertEqual(posts.newest('ann', 2), (['d', 'c'], 4))
        for _ in range(2):  # The second call finds no post.
            posts.remove(first)
            self.assertEqual(posts.newest('ann', 9), (['d', 'c', 'b'], 3))
        self.assertEqual([posts.count_by_scan(each) for each in ('ann', 'anna', 'bob')], [3, 1, 0])
        self.assertEqual(posts.newest('bob', 2), ([], 0))

    def test_tags_follow_their_rows(self):
        photos, photo = self.start(PAGE['Photos']), PAGE['Photo']
        photos.put(1, photo('beach', ['sea', 'sun', 'sea']))
        photos.put(2, photo('boat', ['sea']))
        photos.put(3, photo('zoo', ['seal']))
        self.assertEqual(photos.titles('sea', 9), ['beach', 'boat'])
        self.assertEqual(photos.titles('sea', 1), ['beach'])
        photos.put(1, photo('dune', ['sun', 'sand']))
        photos.remove(2)
        self.assertEqual([photos.titles(tag, 9) for tag in ('sea', 'sun', 'sand', 'seal')],
                         [[], ['dune'], ['dune'], ['zoo']])

    def test_comments_are_deleted_with_their_article(self):
        @raftcs.service('org.example.articles')
        class Observed(PAGE['Articles']):
            @raftcs.query
            def stored_comments(self) -> int:
                return len(self.comments)

        articles, batch_rows = self.start(Observed), PAGE['BATCH_ROWS']
        long, short, kept = [articles.publish(text) for text in ('long', 'short', 'kept')]
        for article in [long] * (2 * batch_rows + 1) + [short, kept]:
            articles.comment(article, 'nice')
        articles.remove(short)
        self.assertEqual(articles.stored_comments(), 2 * batch_rows + 2)
        articles.remove(long)
        self.assertEqual(articles.stored_comments(), batch_rows + 2)
        self.assertEqual(articles.comments_on(long, 9), [])
        with self.assertRaisesRegex(raftcs.Refused, 'no such article'):
            articles.comment(long, 'late')
        self.harness.advance(1000)
        self.assertEqual(articles.stored_comments(), 1)
        self.assertEqual(articles.comments_on(kept, 9), ['nice'])


if __name__ == '__main__':
    unittest.main()
