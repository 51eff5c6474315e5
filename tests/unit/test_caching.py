"""A cached function never returns the result of other arguments, even if they are equal."""

from etcd_operator.caching import cached_by_identity


def test_a_result_is_reused_only_for_the_same_objects():
    copy = cached_by_identity(lambda *lists: [*lists])
    first, equal, other = [], [], [1]
    result = copy(first, other)
    assert copy(first, equal) == [[], []]
    assert copy(first, other) is result
    assert copy(equal, other)[0] is equal
    assert copy(first, other) is not result


def test_arguments_that_the_caller_has_dropped_are_not_mistaken_for_new_ones():
    first, subject = cached_by_identity(lambda _, numbers: numbers[0]), object()
    assert [first(subject, [number]) for number in range(100)] == list(range(100))


def test_a_function_may_call_itself_with_another_observation():
    @cached_by_identity
    def depth(nested):
        return 1 + depth(nested[0]) if nested else 0

    outer = [[[]]]
    assert [depth(outer), depth(outer[0][0]), depth(outer[0])] == [2, 0, 1]
