namespace RaftMQ.Contracts;

/// <summary>A new topic. Other fields are ignored.</summary>
public sealed record CourseTopicRequest(string Topic);

/// <summary>A message and its topic. Other fields are ignored.</summary>
public sealed record CourseMessageRequest(string Topic, string Message);

/// <summary>The request was executed.</summary>
/// <param name="Success">Always true.</param>
public sealed record CourseSuccessResponse(bool Success);

/// <summary>All topics, in order of creation.</summary>
/// <param name="Success">Always true.</param>
public sealed record CourseTopicsResponse(bool Success, IReadOnlyList<string> Topics);

/// <summary>The oldest message of a topic.</summary>
/// <param name="Success">Always true.</param>
public sealed record CourseMessageResponse(bool Success, string Message);

/// <summary>The Raft role and term of the node.</summary>
public sealed record CourseStatusResponse([property: AllowedValues("Leader", "Candidate", "Follower")] string Role, ulong Term);

/// <summary>Why a request of the course API was refused, or why its outcome is unknown.</summary>
/// <param name="Success">Always false.</param>
/// <param name="Error">The error. This field is missing for the errors that the course assignment defines.</param>
public sealed record CourseErrorResponse(bool Success, CourseError? Error = null);

/// <summary>The code of an error, and a message that says what is wrong and what is allowed.</summary>
public sealed record CourseError(string Code, string Message);
